// The HTTP API client and the login session.
import { asPartOfAction } from './actions.js'
import { t } from './i18n.js'
import { refresh } from './router.js'
import { translateMessage } from './server-texts.js'

// UserError is a failed request or invalid input. Its message is shown to the user.
export class UserError extends Error {
  constructor(message, status = 0) {
    super(message)
    this.status = status
  }
}

export const staleError = () => Object.assign(new UserError(t('Someone else changed this configuration in the meantime. Cancel, review it and try again.')), { stale: true })

export const doubt = () => t('The request may or may not have been executed. Check the result before you try again.')

// notResponding returns the error for a request without a response. A write may have arrived all the same.
export function notResponding(writes = false) {
  const message = t('This node did not respond. Check that it is running and reachable.')
  return Object.assign(new UserError(writes ? `${message} ${doubt()}` : message), { noResponse: true, inDoubt: writes })
}

export const sessionEndedError = () => new UserError(t('Your session has expired. Log in again.'))

// reported returns an error that is to be shown. If it is a bug, it also goes to the browser's console.
export function reported(error) {
  if (!(error instanceof UserError) && error.name !== 'AbortError') reportError(error)
  return error
}

// The token is kept in localStorage, where only scripts from this origin can read it. Unlike a cookie,
// it is never attached to cross-site requests.
const sessionKey = 'nactor-session'
const loginPath = 'v1/auth/users/login'

let ended = false // by the server, and not by the user
export const sessionWasEnded = () => ended

export function session() {
  const s = JSON.parse(localStorage.getItem(sessionKey) ?? 'null')
  return s && s.until > Date.now() ? s : null
}

// startSession keeps the response to a login. sso marks one at an OpenID Connect provider.
export function startSession(s, sso) {
  ended = false
  const until = Date.now() + s.tokenTtl * 1000
  localStorage.setItem(sessionKey, JSON.stringify({ token: s.accessToken, user: s.username, admin: s.globalAdmin, until, sso, idTokenHint: s.idTokenHint }))
}

export const logIn = async (username, password) => startSession(await ask(loginPath, { username, password }))

export const logOut = () => localStorage.removeItem(sessionKey)

// endSession leaves the page after the server has rejected a token, unless the user has a new token by now.
export function endSession(token) {
  if (!token || token !== session()?.token) return
  logOut()
  ended = true
  refresh()
}

export const get = (path, params, signal) => send('GET', path, params, { signal })

// ask is a POST that changes nothing.
export const ask = (path, params, signal) => send('POST', path, params, { signal, writes: false })

// mapConcurrently calls run on every item, four at a time, and returns the results. When all calls have
// finished, it throws the first error, if any.
export async function mapConcurrently(list, run) {
  const queue = [...list.keys()], results = [], failures = []
  await Promise.all(Array.from({ length: 4 }, async () => {
    while (queue.length) {
      const i = queue.shift()
      results[i] = await run(list[i]).catch(error => failures.push(error))
    }
  }))
  if (failures.length) throw failures[0]
  return results
}

// nullIfUnavailable resolves to the response, or to null on a 404 or 503.
export const nullIfUnavailable = response => response.catch(error => {
  if (![404, 503].includes(error.status)) throw error
  return null
})

// A request fails after this many milliseconds without a sign of the server.
export const timeout = 30_000
// The server reads all configs of an export, an import or a clone before it responds.
export const bulkTimeout = 300_000
// Browsers do not report the progress of an upload, so it may take as long as the server allows: 5 s per 64 KiB.
const uploadTime = bytes => Math.floor(bytes / (64 << 10)) * 5000

const sizeOf = (body = '') => new Blob(body instanceof FormData ? [...body.values()] : [body]).size

// exchange returns a response and its body, as a Blob. A download may take any time while data keeps arriving.
async function exchange(path, init, signal, patience) {
  const controller = new AbortController()
  const abort = () => controller.abort()
  if (signal?.aborted) abort()
  signal?.addEventListener('abort', abort)
  let timer
  const expectWithin = ms => {
    clearTimeout(timer)
    timer = setTimeout(abort, ms)
  }
  try {
    expectWithin(patience + uploadTime(sizeOf(init.body)))
    const response = await fetch(path, { ...init, signal: controller.signal })
    const reader = response.body?.getReader(), chunks = []
    while (reader) {
      expectWithin(timeout)
      const { done, value } = await reader.read()
      if (done) break
      chunks.push(value)
    }
    return { response, body: new Blob(chunks, { type: response.headers.get('Content-Type') ?? '' }) }
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
  }
}

// send makes a request and returns the response body: parsed JSON, a Blob for a file, or else text.
// Null and undefined parameters are omitted. An array is sent as JSON, and FormData unchanged.
// The options are {signal, headers, patience, writes}. Without a signal, the request is canceled with the user's
// action. patience replaces the timeout until the response begins. writes is needed if the method misleads.
export function send(method, path, params = {}, { signal, writes = method !== 'GET', ...more } = {}) {
  const run = signal => request(method, path, params, { ...more, signal, writes })
  return signal ? run(signal) : asPartOfAction(run, writes)
}

async function request(method, path, params, { signal, headers, patience = timeout, writes }) {
  // Nactor-Page identifies the console to the server, even behind a proxy. Cross-site pages cannot set
  // it.
  const options = { method, headers: { 'Nactor-Page': 'console', ...headers }, redirect: 'error' }
  const token = session()?.token
  if (token) options.headers.Authorization = `Bearer ${token}`
  if (Array.isArray(params)) {
    options.headers['Content-Type'] = 'application/json'
    options.body = JSON.stringify(params)
  } else if (params instanceof FormData) {
    options.body = params
  } else {
    const form = new URLSearchParams(Object.entries(params).filter(([, v]) => v != null))
    if (method === 'GET') path += `?${form}`
    else options.body = form
  }
  const { response, body } = await exchange(path, options, signal, patience).catch(() => {
    throw signal?.aborted ? signal.reason : notResponding(writes)
  })
  if (response.ok && body.type.startsWith('application/octet-stream')) return body
  const text = await body.text()
  signal?.throwIfAborted()
  if ([502, 504].includes(response.status)) throw notResponding(writes) // as a proxy reports it
  const json = response.headers.get('Content-Type')?.startsWith('application/json') && text ? JSON.parse(text) : null
  // Nacos's API reports many failures with status 200: as false, as "Fail", or with a code in the body.
  if (response.ok && (['false', 'Fail'].includes(text) || json?.data === false)) {
    throw Object.assign(new UserError(t('The server could not do this. Its log may have the reason.')), { unexplained: true })
  }
  if (response.ok && [0, 200].includes(json?.code ?? 200)) return json ?? text
  const isHTML = response.headers.get('Content-Type')?.startsWith('text/html') // a proxy's error page
  const message = path.startsWith('v3/') && json?.data || (json?.message ?? (isHTML ? '' : text).replace(/^caused: (.*);$/s, '$1'))
  if (response.status === 403 && /^(token (expired|invalid)|unknown user)!/.test(message)) {
    if (path === loginPath) throw new UserError(t('Invalid username or password.'))
    endSession(token)
    throw sessionEndedError()
  }
  if (message.includes('server md5 may have changed')) throw staleError()
  const error = new UserError(translateMessage(message) || t('The server returned status {status}.', { status: json?.code ?? response.status }), response.status)
  error.needs = new URLSearchParams(response.headers.get('Nactor-Denial') ?? '').get('needs')
  error.tooMuch = / at once\b/.test(message) // for one request, which has changed nothing
  throw Object.assign(error, { notFound: /\bservice (.+ is )?not found/.test(message) }) // its status varies, as in Nacos
}
