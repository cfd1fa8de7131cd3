// Consul's tokens, policies and roles.

import {get} from '../api.js';
import {badge, button, empty, fill, h, heading, later, pager, table, tabs, text} from '../dom.js';
import {time} from '../format.js';
import {address} from '../router.js';

/** @param {any} item */
const grants = item => item.grants.length ? item.grants.map((/** @type {string} */ grant) => badge('neutral', text(grant))) : '–';

/**
 * The secret is fetched only when the viewer asks for it.
 * @param {string} accessor
 */
function secret(accessor) {
  const element = h('div', {});
  const reveal = () => fill(element, later(get('acl/secret', {accessor}).then(token => h('span', {class: 'path'}, text(token.secret)))));
  fill(element, button('Reveal', reveal, 'small'));
  return element;
}

/** @type {Record<string, {title: string, columns: string[], cells: (item: any, mayReveal: boolean) => import('../dom.js').Content[]}>} */
const KINDS = {
  tokens: {
    title: 'Tokens', columns: ['Accessor ID', 'Description', 'Grants', 'Expires', 'Secret ID'],
    cells: (token, mayReveal) => [h('span', {class: 'path'}, text(token.id)), text(token.description), grants(token),
      token.expires ? time(token.expires) : 'never', mayReveal ? secret(token.id) : 'hidden'],
  },
  policies: {
    title: 'Policies', columns: ['Name', 'Description', 'Rules'],
    cells: policy => [text(policy.name), text(policy.description), policy.rules && h('div', {class: 'code output', tabindex: 0}, text(policy.rules, true))],
  },
  roles: {title: 'Roles', columns: ['Name', 'Description', 'Grants'], cells: role => [text(role.name), text(role.description), grants(role)]},
};

/** @param {import('../router.js').Context} context */
export function accessView({parameters, session}) {
  const kind = Object.keys(KINDS).includes(parameters.kind) ? parameters.kind : 'tokens';
  const offset = Number(parameters.offset) || 0;
  const {title, columns, cells} = KINDS[kind];
  return [
    heading('Consul ACLs', tabs('Kind', Object.keys(KINDS).map(each => [KINDS[each].title, address('access', {kind: each}), each === kind]))),
    h('section', {class: 'card', 'aria-label': title}, later(get('acl', {kind, offset}).then(page => [
      page.rows.length ? table(columns, page.rows.map((/** @type {any} */ item) => cells(item, session.mayAdminister)))
        : empty(`No ${kind}`, 'Turn ACLs on with --consul-acl, and manage them with consul acl.'),
      pager(page, offset, each => address('access', {kind, offset: each})),
    ]))),
  ];
}
