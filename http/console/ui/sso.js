// Login with an OpenID Connect provider. The tab that begins a login keeps its secret, so that a
// callback is useless anywhere else, and a second time.
import { currentRoute } from './router.js'
import { t } from './i18n.js'
import { ask, get, startSession, reported, UserError } from './api.js'

const pendingKey = 'nactor-sso'
const baseUrl = new URL('.', location).href

let failure

// ssoFailure returns why the last login or logout at the provider failed, if it did.
export const ssoFailure = () => failure

export function forgetSSOFailure() { failure = undefined }

// beginSSO leaves for the provider. back is the route to show after the login.
export async function beginSSO(back) {
  forgetSSOFailure()
  const login = await ask('v1/auth/oidc/login', { baseUrl })
  // The browser will return to the server's external URL, and can keep the secret only there.
  if (new URL(login.baseUrl).origin !== location.origin) return location.assign(`${login.baseUrl}#/sso?${new URLSearchParams({ back })}`)
  sessionStorage.setItem(pendingKey, JSON.stringify({ ...login, back }))
  location.assign(login.url)
}

// resumeSSO continues a login if the page has been loaded for one.
export async function resumeSSO() {
  const { page, query } = currentRoute()
  if (page !== 'sso') return
  const login = JSON.parse(sessionStorage.getItem(pendingKey) ?? '{}'), back = query.back ?? login.back ?? '/'
  sessionStorage.removeItem(pendingKey)
  history.replaceState(null, '', `#/sign-in?${new URLSearchParams({ back })}`) // keeps the code out of the history
  try {
    if (!query.state) return await beginSSO(back)
    if (query.state !== login.state) throw new UserError(t('This login has already been used, or began in another tab. Log in again.'))
    if (query.error) throw new UserError(t('The provider rejected the login: {reason}', { reason: query.error }))
    startSession(await ask('v1/auth/oidc/token', { baseUrl: login.baseUrl, code: query.code, verifier: login.verifier }), true)
    history.replaceState(null, '', `#${back}`)
  } catch (error) {
    failure = new UserError(reported(error).message)
  }
}

// endSSO ends the provider's session too. Otherwise the next login would need no password. The hint is
// added here, so that it appears in no access log on the way to the server.
export async function endSSO(idTokenHint) {
  try {
    const { url } = await get('v1/auth/oidc/logout', { baseUrl })
    if (url) location.assign(idTokenHint ? `${url}&${new URLSearchParams({ id_token_hint: idTokenHint })}` : url)
  } catch (error) {
    failure = new UserError(t('You are logged out here, but not at the provider: {reason}', { reason: reported(error).message }))
  }
}
