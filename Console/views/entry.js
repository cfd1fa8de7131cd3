// One key: its value and its history.

import {get, post} from '../api.js';
import {openDialog} from '../dialog.js';
import {diff} from '../diff.js';
import {badge, button, bytes, card, empty, fill, h, later, principal, text} from '../dom.js';
import {number, size, time} from '../format.js';
import {fullName} from '../router.js';
import {unlessSecret, valueView} from '../value.js';
import {openEditor} from './editor.js';
import {undoKey} from './undo.js';

/** @typedef {Pick<import('./data.js').Place, 'context' | 'api'>} Place */
/** @typedef {{key: string, value: string, version: number}} Entry version 0 stands for a key that does not exist */

/** @param {any} change @returns {import('../dom.js').Content} */
export function author(change) {
  if (!change.hasClient) return h('span', {class: 'muted'}, 'the cluster');
  return h('span', {}, change.principal ? principal(change.principal) : 'anonymous',
    change.address && h('span', {class: 'muted'}, ' from ', text(change.address)));
}

/** @param {Place} place @param {Entry} entry */
function confirmDeletion({context, api}, {key, version}) {
  openDialog('Delete this key?', h('p', {class: 'path'}, bytes(fullName(context.session, api, key))), {
    label: 'Delete', kind: 'danger', submit: () => post('delete', {api, key: btoa(key), version}).then(() => (context.reload(), true)),
  });
}

/** @param {Place} place @param {Entry} entry @param {any} change */
function confirmUndo({context, api}, entry, change) {
  const value = atob(change.before.value || '');
  undoKey(api, fullName(context.session, api, entry.key), change.revision,
    unlessSecret(entry.key, value + entry.value, () => diff(entry.value, value)), () => context.reload());
}

/** @param {Place} place @param {Entry} entry @param {any} change @param {boolean} isOpen */
function changeView(place, entry, change, isOpen) {
  const [before, after] = [change.before, change.after].map(past => past.state === 'present' ? atob(past.value) : '');
  const isKnown = change.before.state !== 'unavailable' && change.after.state !== 'unavailable';
  const action = change.action === 'delete' ? badge('critical', 'deleted')
    : change.before.state === 'absent' ? badge('passing', 'created') : badge('accent', 'changed');
  const canUndo = !place.context.session.isReadOnly && (change.before.state === 'present' || change.before.state === 'absent' && entry.version > 0);
  const body = h('div', {});
  const toggle = () => body.firstChild || fill(body,
    isKnown ? unlessSecret(entry.key, before + after, () => diff(before, after))
      : h('p', {class: 'muted'}, 'The value of that time is compacted, was not kept, or is not yours to read.'),
    canUndo && button('Undo this change', () => confirmUndo(place, entry, change)));
  return h('details', {class: 'change', open: isOpen, toggle},
    h('summary', {}, action, author(change), h('span', {class: 'muted when', title: change.time}, `${time(change.time)} · revision ${number(change.revision)}`)),
    body);
}

/** @param {Place} place @param {Entry} entry @param {number | null} before @returns {Promise<import('../dom.js').Content>} */
async function history(place, entry, before) {
  const page = await get('history', {api: place.api, key: btoa(entry.key), before});
  if (!page.isRecorded) return empty('This member records no history', 'It runs with --history-retention=0.');
  if (page.changes.length === 0) return empty('No changes are recorded', page.since && `The history starts at ${time(page.since)}.`);
  const more = h('div', {});
  const loadMore = () => fill(more, later(history(place, entry, page.changes[page.changes.length - 1].revision)));
  if (page.hasMore) fill(more, h('div', {class: 'pager'}, button('Earlier changes', loadMore)));
  return [page.changes.map((/** @type {any} */ change, /** @type {number} */ index) => changeView(place, entry, change, !before && index === 0)), more];
}

/** @param {import('./data.js').Place} place @param {string} key */
export async function entryView(place, key) {
  const {session} = place.context;
  const found = await get('key', {api: place.api, key: btoa(key)});
  const entry = {key, value: atob(found.value || ''), version: found.version};
  const details = found.exists ? [{name: 'Size', value: size(entry.value.length)}, {name: 'Changed at revision', value: String(found.version)}, ...found.details] : [];
  return [
    h('section', {class: 'card entry'},
      h('div', {class: 'card-head'}, h('h2', {class: 'path'}, bytes(fullName(session, place.api, key))),
        found.exists && !session.isReadOnly && h('div', {class: 'actions'},
          !found.isDirectory && button('Edit', () => openEditor(place, entry)), button('Delete', () => confirmDeletion(place, entry), 'danger'))),
      !found.exists ? empty('This key does not exist') : found.isDirectory ? empty('A directory has no contents')
        : unlessSecret(key, entry.value, () => valueView(key, entry.value)),
      h('dl', {}, details.map(detail => h('div', {}, h('dt', {}, detail.name), h('dd', {}, text(detail.value)))))),
    card('History', null, later(history(place, entry, null))),
  ];
}
