// The application shell: menu, namespace selector, login, and polling of the current page.
import { html, render, ErrorMessage, OldData } from './ui.js'
import { currentRoute, link, updateQuery, loginLink } from './router.js'
import { t, language, setLanguage } from './i18n.js'
import { get, session, logOut, reported, notResponding, UserError } from './api.js'
import { loadAccess, isAdmin, mayUse, mayList, namedNamespaces } from './access.js'
import { loginPage, firstAdminPage } from './login.js'
import { resumeSSO, endSSO } from './sso.js'
import { pages, menu } from './pages.js'
import { loadNamespaces, namespaces, namespaceId, namespaceLabel, namespaceOptions, NamespaceId } from './namespace.js'
import { closeDialogs, cancelRunning } from './form.js'
import { SearchButton } from './search.js'
import { changePassword } from './users.js'

const needsAdmin = page => page.adminOnly && session() && !isAdmin()

// isAvailable reports whether the menu offers a page to this user on this server.
const isAvailable = page => (page.inMenu?.() ?? true) && !needsAdmin(page) &&
  !(page.functionMode && (server?.function_mode && server.function_mode !== page.functionMode || !mayUse(page.functionMode)))

// namespaceFor returns ns or, if the user may not list the page's kind there, a namespace where they may.
// The server would report a denied request to the administrators.
function namespaceFor({ namespaced: kind }, ns) {
  if (!kind) return ns
  return [ns, ...namespaces().map(n => n.namespace), ...namedNamespaces()].map(namespaceId).find(id => mayList(kind, id)) ?? ns
}

let server // as last reported
let rendered = {} // {page, query, data, loadedAt, failure, overdue}; may lag behind the URL
let loading, timer
const refreshes = [] // callbacks that wait for the next data

const defaultInterval = 3000 // ms between polls

// When a poll fails, or takes longer than this many milliseconds, the page says that its data is old. A page
// that exports givesAdvice says what is safe to do now, so it drops its data instead.
const overdueAfter = 4000
// That time is counted in ticks, so that a busy browser is not taken for a node that hangs.
const tick = 250

// The window gets the event recovered when a page is no longer stale.
const isStale = () => Boolean(rendered.failure || rendered.overdue)

async function load() {
  clearTimeout(timer)
  loading?.abort()
  const controller = loading = new AbortController()
  const { page, query } = currentRoute()
  if (page !== rendered.page || ['name', 'ns'].some(k => query[k] !== rendered.query[k]) || query.name && query.group !== rendered.query.group) {
    cancelRunning()
    rendered = { page, query }
    renderPage()
  }
  const { givesAdvice } = pageAt(page)
  let waited = 0
  const overdue = setInterval(() => {
    waited += tick
    if (waited < overdueAfter || controller !== loading) return
    clearInterval(overdue)
    rendered = givesAdvice ? { page, query, failure: notResponding() } : { ...rendered, overdue: true }
    renderPage()
  }, tick)
  let data, failure, loadedAt = Date.now()
  try {
    server = await get('v1/console/server/state', {}, controller.signal)
    const current = pageAt(page)
    if (current !== loginPage && current !== firstAdminPage) {
      // Only the selector needs the namespaces. Other pages must work without them, and then show IDs.
      const names = loadNamespaces(controller.signal)
      names.then(renderPage, reported)
      await Promise.all([loadAccess(controller.signal), current.namespaced && names])
      if (needsAdmin(current)) throw new UserError(t('Administrator access is required.'), 403) // as after an administrator's logout
      const ns = !query.ns && namespaceFor(current, '')
      if (ns && !controller.signal.aborted) return updateQuery({ ns, page: query.page })
    }
    data = await current.load?.(query, controller.signal)
  } catch (error) {
    failure = reported(error)
    if (!givesAdvice && error.status !== 403) ({ data, loadedAt } = rendered)
  } finally {
    clearInterval(overdue)
  }
  if (controller !== loading) return
  const { pollInterval = defaultInterval } = pageAt(page)
  const delay = failure && pollInterval === Infinity ? defaultInterval : pollInterval
  if (!document.hidden) timer = delay < Infinity ? setTimeout(load, delay) : setInterval(checkSession, defaultInterval)
  if (isStale() && !failure) dispatchEvent(new Event('recovered'))
  rendered = { page, query, data, loadedAt, failure }
  renderPage()
  for (const shown of refreshes.splice(0)) shown()
}

// checkSession notices the end of the session on a page that is not polled.
function checkSession() {
  if (session()) loadAccess().catch(reported)
  else if (needsLogin()) load()
}

const needsLogin = () => server?.auth_enabled === 'true' || server?.login_page_enabled === 'true'

// pageAt returns the page module for a route, or the login or setup page if that must come first.
function pageAt(page) {
  if (server?.auth_admin_request === 'true' && !session()?.sso) return firstAdminPage
  if (needsLogin() && !session()) return loginPage
  if (page === 'sign-in') return loginPage
  return pages[page] ?? { title: () => t('Page not found'), view: () => html`<p><a href=${link('')}>${t('Overview')}</a></p>` }
}

function NamespaceSelector({ kind, ns }) {
  const options = namespaceOptions().filter(o => mayList(kind, o.value))
  if (!options.some(o => o.value === ns)) options.push({ value: ns, label: namespaceLabel(ns) })
  return html`<div class="filters"><label class="filter">${t('Namespace')}<select onChange=${e => updateQuery({ ns: e.target.value })}>${options.map(o =>
    html`<option value=${o.value} selected=${o.value === ns}>${o.label}</option>`)}</select></label><${NamespaceId} id=${ns} /></div>`
}

const Menu = ({ current }) => html`<nav aria-label=${t('Menu')}>${menu.map(({ label, items }) => {
  const available = items.filter(to => isAvailable(pages[to]))
  return available.length > 0 && html`<div role="group" aria-label=${label}><small aria-hidden="true">${label}</small>${available.map(to =>
    html`<a href=${link(to, { ns: namespaceFor(pages[to], currentRoute().query.ns) })} aria-current=${to === current && 'page'}>${pages[to].title({})}</a>`)}</div>`
})}</nav>`

async function leave() {
  const { sso, idTokenHint } = session() ?? {}
  cancelRunning()
  logOut()
  sessionStorage.clear()
  if (sso) await endSSO(idTokenHint)
  load()
}

function renderPage() {
  const { page, query, data, loadedAt, failure, overdue } = rendered
  const current = pageAt(page)
  const title = current.title(query)
  document.title = `${title} · Nactor`
  const authPage = current === firstAdminPage || current === loginPage
  if (authPage) closeDialogs() // they show what the previous user may read
  render(html`
    <header>
      <a class="name" href=${link('')}><img src="console/logo.svg" alt="" width="28" height="28" />Nactor</a>
      ${!authPage && html`<${SearchButton} /><${Menu} current=${current.parentPage ?? page} />`}
      <div class="about">
        ${server?.auth_enabled === 'false' && html`<p>${t('Authentication is off: anyone who can reach this port can read and change services and configurations.')}</p>`}
        ${session() ? html`<p>${session().user}</p>
          ${!session().sso && html`<button class="plain" onClick=${() => changePassword(session().user)}>${t('Change password')}</button>`}
          <button class="plain" onClick=${leave}>${t('Log out')}</button>`
          : server?.auth_enabled === 'false' && !authPage && html`<a href=${loginLink()}>${t('Log in')}</a>`}
        <button class="plain" lang=${language === 'zh' ? 'en' : 'zh'} onClick=${() => setLanguage(language === 'zh' ? 'en' : 'zh')}>${language === 'zh' ? 'English' : '中文'}</button>
      </div>
    </header>
    <main class=${authPage ? 'auth-page' : ''} data-stale=${isStale()}>
      <div class="title"><h1 tabindex="-1">${title}</h1>${current.namespaced && html`<${NamespaceSelector} kind=${current.namespaced} ns=${namespaceId(query.ns)} />`}</div>
      ${failure && html`<${ErrorMessage} error=${failure} retried />`}
      ${overdue && !failure && html`<p class="note" role="status">${t('This node has not responded yet.')}</p>`}
      ${data && isStale() && html`<${OldData} since=${loadedAt} />`}
      ${data || !current.load ? current.view(data, query, server) : !failure && html`<p class="muted">${t('Loading…')}</p>`}
    </main>`, document.body)
}

addEventListener('hashchange', event => {
  const before = new URL(event.oldURL).hash.split('?')[0]
  load() // renders the new page's shell immediately
  if (before === location.hash.split('?')[0]) return
  // Move the focus now: by the time the data arrives, the user may be typing.
  document.querySelector('h1').focus()
})
addEventListener('refresh', event => {
  if (event.detail) refreshes.push(event.detail)
  load()
})
document.addEventListener('visibilitychange', () => !document.hidden && load())
resumeSSO().then(load)
