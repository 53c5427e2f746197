// Requests to the public HTTP API, and who is signed in.
import { t } from './language.js'
import { said } from './server-texts.js'

// Failure is a request that was not answered as wished. Its message says what to do.
export class Failure extends Error {
  constructor(message, status = 0) {
    super(message)
    this.status = status
  }
}

// The token is kept where only scripts of this server can read it. It is no cookie, so that no
// browser sends it along for a page of another site.
const kept = 'nactor-session'

export function session() {
  const s = JSON.parse(localStorage.getItem(kept) ?? 'null')
  return s && s.until > Date.now() ? s : null
}

export async function signIn(username, password) {
  const s = await send('POST', 'v1/auth/users/login', { username, password })
  localStorage.setItem(kept, JSON.stringify({ token: s.accessToken, user: s.username, admin: s.globalAdmin, until: Date.now() + s.tokenTtl * 1000 }))
}

export const signOut = () => localStorage.removeItem(kept)

let refused = false // to whoever has not signed in

// administers reports whether administrators' requests are worth a try: each refusal is written down.
export const administers = () => session() ? session().admin : !refused && ['localhost', '127.0.0.1', '[::1]'].includes(location.hostname)

export const get = (path, params, signal) => send('GET', path, params, signal)

// ofAdmins returns what only administrators are told, and otherwise for others.
export async function ofAdmins(path, signal, otherwise) {
  if (!administers()) return otherwise
  try {
    return await get(path, {}, signal)
  } catch (error) {
    if (error.status !== 403) throw error
    refused = true // this localhost is a container's, or the end of a tunnel
    return otherwise
  }
}

// eachOf asks for several things, a few at a time, and fails with what went wrong first once all are done.
export async function eachOf(list, run) {
  const left = [...list], failures = []
  await Promise.all(Array.from({ length: 4 }, async () => {
    while (left.length) await run(left.shift()).catch(error => failures.push(error))
  }))
  if (failures.length) throw failures[0]
}

// known returns an answer, or null where this server has no such thing, or cannot say now.
export const known = answer => answer.catch(error => {
  if (![404, 503].includes(error.status)) throw error
  return null
})

// send returns the answer: what JSON says, a file as a Blob, else the text. A parameter that is null or
// undefined is left out. An array is sent as JSON, FormData as it is.
export async function send(method, path, params = {}, signal, headers = {}) {
  // By the first header the server knows its own pages, also behind a proxy. Pages of other sites cannot send it.
  const options = { method, signal, headers: { 'Nactor-Page': 'console', ...headers }, redirect: 'error' }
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
  let answer, text
  try {
    answer = await fetch(path, options)
    if (answer.ok && answer.headers.get('Content-Type')?.startsWith('application/octet-stream')) return await answer.blob()
    text = await answer.text()
  } catch (error) {
    if (error.name === 'AbortError') throw error
    throw new Failure(t('This node is not responding. Check that it is running and reachable. The page retries automatically.'))
  }
  const json = answer.headers.get('Content-Type')?.startsWith('application/json') && text ? JSON.parse(text) : null
  if (answer.ok && (json?.code ?? 200) === 200) return json ?? text
  const page = answer.headers.get('Content-Type')?.startsWith('text/html') // of a proxy
  const message = json?.message ?? (page ? '' : text).replace(/^caused: (.*);$/s, '$1')
  if (answer.status === 403 && /^(token (expired|invalid)|unknown user)!/.test(message)) {
    if (!token) throw new Failure(t('Invalid username or password.'))
    signOut()
    throw new Failure(t('Your session has expired. Log in again.'))
  }
  throw new Failure(said(message) || t('The server returned status {status}.', { status: answer.status }), answer.status)
}
