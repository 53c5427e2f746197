import { html } from './ui.js'
import { here, changed } from './address.js'
import { Form } from './form.js'
import { t } from './language.js'
import { signIn, send } from './api.js'

const user = { name: 'username', label: t('Username'), autocomplete: 'username', autofocus: true }

async function enter({ username, password }) {
  await signIn(username, password)
  const { page, query } = here()
  if (page === 'sign-in') location.replace(`#${query.back ?? '/'}`)
  else changed()
}

// signInPage asks who somebody is; then the page goes on where it was.
export const signInPage = {
  title: () => t('Log in'),
  view: () => html`<${Form} key="sign-in" action=${t('Log in')} run=${enter} fields=${[
    user, { name: 'password', label: t('Password'), type: 'password', autocomplete: 'current-password' }]} />`,
}

// firstAdminPage makes the first administrator, for who can read the log of the server.
export const firstAdminPage = {
  title: () => t('Create the first administrator'),
  view: () => html`<p>${t('No administrator exists yet. Choose a username and password for the first one. The setup code proves that you control this server: find it in logs/nacos.log or data/first-admin.code on this node.')}</p>
    <${Form} key="first" action=${t('Create')} fields=${[{ ...user, value: 'nacos' },
      { name: 'password', label: t('Password'), type: 'password', autocomplete: 'new-password' },
      { name: 'code', label: t('Setup code'), autocomplete: 'one-time-code' }]}
      run=${async values => {
        await send('POST', 'v1/auth/users/admin', values)
        await enter(values)
      }} />`,
}
