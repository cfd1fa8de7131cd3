// Locks, leases and sessions of all APIs.

import {get} from '../api.js';
import {fromText, toText} from '../bytes.js';
import {apiBadge, badge, bytes, card, empty, form, h, heading, live, pager, searchInput, table, text} from '../dom.js';
import {duration, number} from '../format.js';
import {address} from '../router.js';

/** @param {any[]} listed @param {number | null} count @returns {import('../dom.js').Content} */
function contenders(listed, count) {
  if (!count) return h('span', {class: 'muted'}, count === null ? 'not known' : 'none');
  return [listed.map(each => h('div', {}, text(each.owner), each.isShared && [' ', badge('neutral', 'shared')])),
    count > listed.length && h('div', {class: 'muted'}, `and ${number(count - listed.length)} more`)];
}

/** @param {any} page */
function locks(page) {
  return [
    page.blockers.map((/** @type {any} */ blocker) => h('p', {class: 'notice warning'},
      text(`Chubby's ${blocker.owner} has held up writes to ${blocker.path || 'the cell'} for ${duration(blocker.waitedMilliseconds / 1000)}.`))),
    page.locks.length === 0 ? empty('No locks are held') : table(['API', 'Lock', 'Holder', 'Fencing token', 'Time left', 'Waiters'],
      page.locks.map((/** @type {any} */ lock) => [
        apiBadge(lock.api), h('span', {class: 'path'}, bytes(atob(lock.name))), contenders(lock.holders, lock.holderCount),
        lock.holders.map((/** @type {any} */ holder) => h('div', {}, holder.fencingToken)),
        lock.holders.map((/** @type {any} */ holder) => h('div', {}, duration(holder.secondsLeft))), contenders(lock.waiters, lock.waiterCount),
      ])),
    page.total > page.locks.length && h('p', {class: 'pager'},
      `These are the ${page.locks.length} of ${number(page.total)} locks with most waiters. Give a prefix to see others.`),
  ];
}

/** @param {import('../router.js').Context} context */
export function locksView(context) {
  const {prefix = ''} = context.parameters;
  const offset = Number(context.parameters.offset) || 0;
  const input = searchInput('prefix', 'Prefix', toText(prefix) || '');
  return [
    heading('Locks and sessions'),
    card('Locks', form('search', () => location.hash = address('locks', {prefix: fromText(input.value)}), input, h('button', {type: 'submit'}, 'Filter')),
      live(context, 3000, () => get('locks', {prefix: btoa(prefix)}, 20), locks)),
    card('Leases and sessions', null, live(context, 3000, () => get('sessions', {offset}, 20), page => [
      page.rows.length === 0 ? empty('There are none that you may see') : table(['API', 'ID', 'Client', 'Timeout', 'Time left'],
        page.rows.map((/** @type {any} */ each) => [
          apiBadge(each.api), h('span', {class: 'path'}, each.name), text(each.client || '–'), duration(each.timeoutSeconds), duration(each.secondsLeft)])),
      pager(page, offset, each => address('locks', {prefix, offset: each})),
    ])),
  ];
}
