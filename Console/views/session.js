// Names the client of a session, and ends the session.

import {get, post} from '../api.js';
import {openDialog} from '../dialog.js';
import {apiBadge, bytes, failure, fill, h, loading, principal, text, warning} from '../dom.js';
import {duration, number, plural} from '../format.js';
import {fullName} from '../router.js';

/** @param {any} session @returns {HTMLElement | null} null if nothing is known of the client */
export function clientName(session) {
  const parts = [session.client && h('strong', {}, text(session.client)), session.principal && principal(session.principal),
    session.address && h('span', {}, text(session.address))].filter(Boolean);
  return parts.length ? h('div', {}, parts.map((part, index) => [index > 0 && ' · ', part])) : null;
}

/** @param {any} plan */
function expiryText(plan) {
  /** @type {Record<string, string>} */
  const steps = {
    etcd: `The client's next keep-alive is told that the lease is gone. The lease expires within ${duration(plan.timeoutSeconds)}.`,
    zookeeper: `The client is disconnected and cannot resume the session, which expires in about ${duration(plan.timeoutSeconds)}.`,
    consul: `The client's next renewal is told that the session is gone. The session expires within ${duration(2 * plan.timeoutSeconds)}, twice its TTL.`,
    chubby: 'The master stops extending the lease, and the session expires when that runs out. Its handles close, which can delete ephemeral nodes.',
  };
  const caveat = plan.api !== 'consul' ? ' A change of leader restarts the wait.'
    : ` A client that only watches the key, as most Consul clients do, then has the lock-delay of ${number(plan.lockDelayMilliseconds / 1000)} s to stop.`;
  return `${steps[plan.api]} Its locks pass on only then, so a client that respects its timeout never shares a lock with the next holder.${caveat}`;
}

/**
 * Names the common clients that do not stop in time.
 * @param {any} plan
 */
function overlapWarning(plan) {
  if (plan.api === 'etcd') return warning('A command that runs under etcdctl lock is never stopped. Stop it first, or it runs beside the next holder.');
  return plan.api === 'consul' && !plan.lockDelayMilliseconds
    && warning('This session has no lock-delay. Stop a client that only watches the key first, or it overlaps with the next holder.');
}

/** @param {any} plan */
function revocationText(plan) {
  const when = plan.lockDelayMilliseconds ? `after the lock-delay of ${number(plan.lockDelayMilliseconds / 1000)} s` : 'immediately';
  const notice = plan.api === 'etcd' ? `its next keep-alive, for up to ${duration(plan.timeoutSeconds)}` : 'it next reads the key or the session';
  return `Another client can take its locks ${when}. If the old client still runs, it acts as the holder until ${notice}.`;
}

/** @param {import('../router.js').Session} session @param {any} plan */
function heldKeys(session, plan) {
  if (plan.keyCount === 0) return h('p', {}, 'It holds no locks or keys now.');
  return [
    h('p', {}, plan.deletesKeys ? `Its end deletes ${plural(plan.keyCount, 'key')}:` : `Its end releases ${plural(plan.keyCount, 'lock')}:`),
    h('ul', {class: 'code output', tabindex: 0}, plan.keys.map((/** @type {string} */ key) => h('li', {}, bytes(fullName(session, plan.api, atob(key))))),
      plan.keyCount > plan.keys.length && h('li', {class: 'muted'}, `and ${number(plan.keyCount - plan.keys.length)} more`)),
  ];
}

/** @param {import('../router.js').Context} context @param {{api: string, id: string}} chosen */
export function confirmSessionEnd(context, chosen) {
  const {api, id} = chosen;
  const [content, effect] = [h('div', {}, loading()), h('div', {role: 'status'})];
  const atOnce = h('input', {type: 'checkbox', name: 'at-once'});
  async function submit() {
    await post('end-session', {api, id, 'at-once': atOnce.checked});
    context.reload();
    return true;
  }
  const noun = api === 'etcd' ? 'lease' : 'session';
  const {confirm} = openDialog(`End this ${noun}?`, content, {label: `End ${noun}`, kind: 'danger', submit});
  confirm.disabled = true;
  get('end-session/preview', {api, id}, 20).then(plan => {
    const canExpire = api !== 'consul' || plan.timeoutSeconds !== null;
    function showEffect() {
      confirm.disabled = !canExpire && !atOnce.checked;
      fill(effect, canExpire && !atOnce.checked ? [h('p', {class: 'notice accent'}, expiryText(plan)), overlapWarning(plan)]
        : h('p', {class: 'notice critical'}, h('strong', {}, 'Two clients may act as the holder of one lock. '),
          !canExpire && 'This session has no TTL, so it can only be ended at once. ', revocationText(plan)));
    }
    atOnce.addEventListener('change', showEffect);
    showEffect();
    fill(content, h('p', {}, apiBadge(api), h('span', {class: 'path'}, plan.name)), clientName(chosen), heldKeys(context.session, plan), effect,
      (api === 'etcd' || api === 'consul') && h('label', {class: 'choice'}, atOnce, 'End it at once. I have made sure that its client has stopped.'),
      h('p', {class: 'muted'}, `This cannot be undone. A client that still runs can open a new ${noun} and ask for the lock again.`));
  }, error => fill(content, failure(error)));
}
