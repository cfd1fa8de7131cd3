// The dialog for `synod admin undo`.

import {get, post} from '../api.js';
import {openDialog} from '../dialog.js';
import {badge, failure, field, fill, h, text} from '../dom.js';
import {API_NAMES, number} from '../format.js';

/** @param {any} report of one API @param {boolean} isDone */
function reportView(report, isDone) {
  const words = isDone ? ['created', 'updated', 'deleted', 'skipped'] : ['to create', 'to update', 'to delete', 'to skip'];
  const counts = [report.create, report.update, report.delete, report.skip].map((count, index) => `${number(count)} ${words[index]}`);
  const unlisted = report.create + report.update + report.delete - report.changes.length;
  return [
    h('p', {}, h('strong', {}, counts.join(', '))),
    h('ul', {class: 'plan'},
      !isDone && report.changes.map((/** @type {any} */ change) =>
        h('li', {}, badge(change.action === 'delete' ? 'critical' : 'passing', change.action), ' ', h('span', {class: 'path'}, text(change.key)))),
      !isDone && unlisted > 0 && h('li', {class: 'muted'}, `and ${number(unlisted)} more`),
      report.skipped.map((/** @type {any} */ skipped) =>
        h('li', {}, badge('warning', 'skip'), ' ', h('span', {class: 'path'}, text(skipped.key)), ': ', text(skipped.reason)))),
    report.warnings.map((/** @type {string} */ warning) => h('p', {class: 'notice warning'}, text(warning))),
  ];
}

/**
 * @param {string} api
 * @param {string} prefix text
 * @param {number} revision the one to return to
 * @param {boolean} isDeletion then it starts with the choice that leaves all existing keys alone
 */
export function openUndo(api, prefix, revision, isDeletion) {
  const prefixInput = h('input', {name: 'prefix', value: prefix, spellcheck: 'false', input: preview});
  const revisionInput = h('input', {name: 'revision', type: 'number', min: 1, required: true, value: revision, input: preview});
  const onlyDeleted = h('input', {type: 'checkbox', name: 'deleted-only', checked: isDeletion, input: preview});
  const result = h('div', {role: 'status'});
  /** @type {import('../api.js').Parameters | null} what the shown preview is of */
  let previewed = null;
  let [edits, isDone] = [0, false];

  /** @returns {Promise<void>} */
  async function preview() {
    const own = ++edits;
    [previewed, isDone, confirm.disabled, confirm.textContent] = [null, false, true, 'Undo'];
    fill(result, h('p', {class: 'muted'}, 'Preparing the preview…'));
    // Waits for a pause in the typing, because a preview scans the history.
    await new Promise(resolve => setTimeout(resolve, own === 1 ? 0 : 400));
    if (own !== edits) return;
    const parameters = {api, prefix: prefixInput.value, revision: revisionInput.value, 'deleted-only': onlyDeleted.checked};
    const plan = await get('undo/preview', parameters, 300).catch(error => error);
    if (own !== edits) return;
    if (plan instanceof Error) return fill(result, failure(plan));
    fill(result, reportView(plan.apis[0], false));
    previewed = {...parameters, previewed: plan.previewed};
    confirm.disabled = plan.apis[0].changes.length === 0;
  }

  async function submit() {
    const parameters = previewed;
    if (isDone || !parameters) return isDone;
    fill(result, reportView(await post('undo', parameters), true), h('p', {}, `To take this back, return to revision ${parameters.previewed}.`));
    [isDone, confirm.textContent] = [true, 'Done'];
    return false;
  }

  const {confirm} = openDialog(`Undo in ${API_NAMES[api]}`, [
    h('p', {}, 'Every key that starts with the prefix returns to what it was at the revision. This takes later changes back too.'),
    isDeletion && (api === 'zookeeper' || api === 'chubby') && h('p', {class: 'muted'},
      'A tree is deleted over many revisions here. To get all of it back, name its path and a revision before the first deletion.'),
    field('Prefix', prefixInput), field('Revision to return to', revisionInput),
    h('label', {class: 'choice'}, onlyDeleted, 'Only bring deleted keys back'), result,
  ], {label: 'Undo', submit});
  preview();
}
