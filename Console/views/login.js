import {post, setToken} from '../api.js';
import {fromText} from '../bytes.js';
import {empty, failure, field, fill, form, h} from '../dom.js';
import {API_NAMES} from '../format.js';
import {currentAddress} from '../router.js';

/** @param {import('../router.js').Context} context @param {() => Promise<void>} done */
export function loginView({session}, done) {
  const title = h('h1', {}, 'Log in');
  if (!session.loginAPIs.length) {
    return h('div', {class: 'card login'}, title, empty('No API of this member has passwords or tokens',
      'If the cluster is secured by client certificates, start the member with --console-ca-file.'));
  }
  const apis = ['etcd', 'consul', 'zookeeper'].filter(name => session.loginAPIs.includes(name));
  const api = h('select', {name: 'api', change: arrange}, apis.map(name => h('option', {value: name}, API_NAMES[name])));
  const name = h('input', {name: 'name', autocomplete: 'username', autocapitalize: 'none', required: true});
  const password = h('input', {name: 'password', type: 'password', autocomplete: 'current-password', required: true});
  const [fields, problem] = [h('div', {}), h('div', {})];
  function arrange() {
    fill(fields, api.value === 'consul' ? field('Secret ID of an ACL token', password) : [field('User name', name), field('Password', password)]);
  }
  async function submit() {
    try {
      const secret = api.value === 'consul' ? password.value.trim() : password.value;
      setToken((await post('login', {api: api.value, name: name.value}, fromText(secret))).token);
      if (currentAddress().view === 'login') history.replaceState(null, '', '#/');
      await done();
    } catch (error) {
      fill(problem, failure(error));
    }
  }
  arrange();
  const isExposed = !window.isSecureContext;
  return form('card login', submit, title, h('p', {class: 'muted'}, 'You will see what these credentials allow.'),
    isExposed && h('p', {class: 'notice warning'}, 'This connection is not encrypted, so others on the network can read what you enter.'),
    field('API', api), fields, problem, h('button', {type: 'submit', class: 'primary'}, 'Log in'));
}
