import {get} from '../api.js';
import {badge, card, empty, h, heading, live, table, text} from '../dom.js';
import {duration, number, plural, size} from '../format.js';
import {metricsView} from './metrics.js';

const SAMPLE_MILLISECONDS = 2000;

/** @param {any} status */
function migrationFacts({migration, standby}) {
  const facts = standby ? [`standby ${standby.state}, ${size(standby.backlogBytes)} behind`] : [];
  if (!migration || migration.phase === 'finished') return facts;
  const lag = migration.lagSeconds === null ? '' : `, lag ${duration(migration.lagSeconds)}`;
  return [`migration from ${migration.from}: ${migration.phase}${lag}`, ...facts];
}

/** @param {any} status */
function healthLine(status) {
  const voters = `${status.healthyVoters} of ${plural(status.voters, 'voter')} up`;
  const [kind, title] = {healthy: ['passing', 'Healthy'], degraded: ['warning', 'Degraded'], split: ['critical', 'Split']}[String(status.health)]
    || ['critical', 'No quorum'];
  const facts = kind === 'critical' ? [voters, status.health === 'split' ? 'a second cluster accepts writes too' : 'writes fail']
    : [`leader ${status.leader}`, voters, `survives ${plural(status.failureTolerance, 'more failure')}`];
  const alarms = status.alarms.map((/** @type {any} */ alarm) => `${alarm.alarm} alarm on ${alarm.member}`);
  return h('p', {class: 'health ' + kind}, h('strong', {}, title), h('span', {}, text([...alarms, ...facts, ...migrationFacts(status)].join(' · '))),
    h('span', {class: 'muted'}, `revision ${number(status.revision)}`));
}

/** @param {any} status */
function members(status) {
  return card('Members', null, table(['Member', 'Role', 'State', 'Lag', 'Store in use', 'Last backup', 'Release'],
    status.members.map((/** @type {any} */ member) => [
      [h('strong', {}, text(member.name || member.id)), member.name === status.member && h('span', {class: 'muted'}, ' (this one)')],
      member.role === 'leader' && member.reachable ? badge('accent', 'leader') : member.reachable ? member.role : '–',
      !member.reachable ? badge('critical', 'unreachable') : member.error ? badge('warning', 'no report') : badge('passing', 'up'),
      member.lag === null ? '–' : plural(member.lag, 'entry', 'entries'),
      size(member.storeBytesInUse) + (member.quotaBytes ? ` of ${size(member.quotaBytes)}` : ''),
      member.lastBackupUnixSeconds ? duration(Date.now() / 1000 - member.lastBackupUnixSeconds) + ' ago' : member.reachable ? 'none' : '–',
      text(member.release || '–'),
    ])));
}

/** @param {any[]} findings */
function doctor(findings) {
  return card('Findings', null, findings.length === 0 ? empty('Nothing is wrong or risky') : h('ul', {class: 'findings'}, findings.map(finding =>
    h('li', {}, badge(finding.severity === 'error' ? 'critical' : 'warning', finding.severity),
      h('div', {}, text(finding.problem), h('p', {class: 'muted'}, text(finding.remedy)))))));
}

/** @param {import('../router.js').Context} context */
export function overviewView(context) {
  const figures = metricsView(context);
  return [heading('Overview'), live(context, SAMPLE_MILLISECONDS, () => get('overview', {}, 10),
    status => [healthLine(status), figures, members(status), doctor(status.findings)])];
}
