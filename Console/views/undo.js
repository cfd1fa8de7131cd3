// The dialog for `synod admin undo`.

import {get, post} from '../api.js';
import {openDialog} from '../dialog.js';
import {badge, button, failure, field, fill, h, text} from '../dom.js';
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
 * @typedef {object} Choice what to undo
 * @property {import('../dom.js').Content} content the explanation and the inputs
 * @property {() => import('../api.js').Parameters} parameters
 */

/**
 * Shows the preview, and undoes exactly what that has shown.
 * @param {string} title
 * @param {(onInput: () => void) => Choice} makeChoice
 * @param {() => void} [onDone]
 */
function openPreview(title, makeChoice, onDone) {
  const choice = makeChoice(preview);
  const result = h('div', {role: 'status'});
  /** @type {import('../api.js').Parameters | null} what the shown preview is of */
  let previewed = null;
  let [edits, isDone] = [0, false];
  /** @type {Promise<any> | null} a member runs only a few previews at once */
  let running = null;

  /** @returns {Promise<void>} */
  async function preview() {
    const own = ++edits;
    [previewed, isDone, confirm.disabled, confirm.textContent] = [null, false, true, 'Undo'];
    fill(result, h('p', {class: 'muted'}, 'Preparing the preview…'));
    // Waits for a pause in the typing, because a preview scans the history.
    await new Promise(resolve => setTimeout(resolve, own === 1 ? 0 : 400));
    await running;
    if (own !== edits) return;
    const parameters = choice.parameters();
    running = get('undo/preview', parameters, 300).catch(error => error);
    const plan = await running;
    if (own !== edits) return;
    if (plan instanceof Error) return fill(result, failure(plan));
    fill(result, reportView(plan.apis[0], false));
    previewed = {...parameters, previewed: plan.previewed};
    confirm.disabled = plan.apis[0].changes.length === 0;
  }

  async function submit() {
    const parameters = previewed;
    if (isDone || !parameters) return isDone;
    const report = await post('undo', parameters);
    if (onDone && report.skip === 0 && report.warnings.length === 0) return onDone(), true;
    fill(result, reportView(report, true), h('p', {}, `To take this back, return to revision ${parameters.previewed}.`));
    [isDone, confirm.textContent] = [true, 'Done'];
    return false;
  }

  const dialog = openDialog(title, [...[choice.content].flat(2), result], {label: 'Undo', submit});
  const {confirm} = dialog;
  preview();
  return dialog;
}

/**
 * @param {string} api
 * @param {string} prefix text
 * @param {number} revision the one to return to
 * @param {boolean} isDeletion then it starts with the choice that leaves all existing keys alone
 */
export function undoPrefix(api, prefix, revision, isDeletion) {
  openPreview(`Undo in ${API_NAMES[api]}`, onInput => {
    const prefixInput = h('input', {name: 'prefix', value: prefix, spellcheck: 'false', input: onInput});
    const revisionInput = h('input', {name: 'revision', type: 'number', min: 1, required: true, value: revision, input: onInput});
    const onlyDeleted = h('input', {type: 'checkbox', name: 'deleted-only', checked: isDeletion, input: onInput});
    return {
      content: [
        h('p', {}, 'Every key that starts with the prefix returns to what it was at the revision. This takes later changes back too.'),
        field('Prefix', prefixInput), field('Revision to return to', revisionInput),
        h('label', {class: 'choice'}, onlyDeleted, 'Only bring deleted keys back'),
      ],
      parameters: () => ({api, prefix: prefixInput.value, revision: revisionInput.value, 'deleted-only': onlyDeleted.checked}),
    };
  });
}

/**
 * @param {string} api
 * @param {number} revision of the change
 * @param {string | null} treePath the deleted node, in an API that deletes a tree over many revisions
 */
export function undoRevision(api, revision, treePath) {
  const toTree = () => {
    dialog.element.close();
    undoPrefix(api, treePath || '', revision - 1, true);
  };
  const dialog = openPreview(`Undo revision ${number(revision)}`, () => ({
    content: [
      h('p', {}, `This touches only the keys of ${API_NAMES[api]} that the revision has changed, and skips those that have changed again.`),
      treePath !== null && h('p', {class: 'muted'},
        'A tree is deleted over many revisions here. To get all of it back, name a revision before the first deletion. ',
        button('Choose a tree…', toTree, 'small')),
    ],
    parameters: () => ({api, 'only-revision': revision}),
  }));
}

/**
 * Takes one key back to what it was before a change, with its ACL or flags.
 * @param {string} api
 * @param {string} name the key's full name, in bytes
 * @param {number} revision of the change
 * @param {import('../dom.js').Content} difference
 * @param {() => void} onDone
 */
export function undoKey(api, name, revision, difference, onDone) {
  openPreview('Return to the state before this change?', () => ({
    content: difference, parameters: () => ({api, key: btoa(name), revision: revision - 1}),
  }), onDone);
}
