import { html, ErrorMessage } from './ui.js'
import { currentRoute, refresh } from './router.js'
import { Form, ActionButton } from './form.js'
import { t } from './i18n.js'
import { logIn, send, sessionWasEnded, sessionEndedError } from './api.js'
import { beginSSO, ssoFailure, forgetSSOFailure } from './sso.js'

const user = { name: 'username', label: t('Username'), autocomplete: 'username', autofocus: true }

async function submitLogin({ username, password }) {
  await logIn(username, password)
  forgetSSOFailure()
  const { page, query } = currentRoute()
  if (page === 'sign-in') location.replace(`#${query.back ?? '/'}`)
  else refresh()
}

function submitSSO() {
  const { page, query } = currentRoute()
  return beginSSO(page === 'sign-in' ? query.back ?? '/' : location.hash.slice(1))
}

// ssoLogin offers the server's OpenID Connect provider, if it has one.
const ssoLogin = server => server?.auth_system_type === 'oidc' && html`<div class="sso">
  <${ActionButton} class="primary" run=${submitSSO}>${t('Log in with SSO')}<//>
  ${ssoFailure() && html`<${ErrorMessage} error=${ssoFailure()} />`}
  <p class="muted">${t('Or use an account of this server:')}</p></div>`

// loginPage logs the user in and then returns to the previous page.
export const loginPage = {
  title: () => t('Log in'),
  view: (_data, _query, server) => html`${sessionWasEnded() && html`<p class="note" role="alert">${sessionEndedError().message}</p>`}
    ${ssoLogin(server)}<${Form} key="sign-in" action=${t('Log in')} run=${submitLogin} fields=${[
    { ...user, verbatim: true }, { name: 'password', label: t('Password'), type: 'password', autocomplete: 'current-password' }]} />`,
}

// firstAdminPage creates the first administrator. It requires the setup code from the server's data directory.
export const firstAdminPage = {
  title: () => t('Create the first administrator'),
  view: (_data, _query, server) => html`${ssoLogin(server)}<p>${t('No administrator exists yet. Choose a username and password for the first one. The setup code proves that you control this server: find it in data/first-admin.code on this node.')}</p>
    <${Form} key="first" action=${t('Create')} fields=${[{ ...user, value: 'nacos' },
      { name: 'password', label: t('Password'), type: 'password', autocomplete: 'new-password' },
      { name: 'code', label: t('Setup code'), autocomplete: 'one-time-code' }]}
      run=${async values => {
        await send('POST', 'v1/auth/users/admin', values)
        await submitLogin(values)
      }} />`,
}
