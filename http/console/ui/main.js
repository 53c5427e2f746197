// The frame around the pages: menu, namespace, sign-in, and the clock that keeps a page fresh.
import { html, render, Problem } from './ui.js'
import { here, link, narrow, toSignIn } from './address.js'
import { t, language, setLanguage } from './language.js'
import { get, session, signOut } from './api.js'
import { signInPage, firstAdminPage } from './sign-in.js'
import { pages } from './pages.js'
import { changePassword } from './users.js'

// menu returns the pages that this server has for this user.
const menu = () => Object.entries(pages).filter(([, page]) =>
  !page.below && !(page.forAdmins && session() && !session().admin) && !(page.serves && server?.function_mode && server.function_mode !== page.serves))

let server, namespaces = [] // what the server says of itself
let shown = {} // page, query, data and failure: what is to be seen, whatever the address says meanwhile
let loading, timer

async function load() {
  clearTimeout(timer)
  loading?.abort()
  const mine = loading = new AbortController()
  const { page, query } = here()
  if (page !== shown.page || query.name !== shown.query.name) {
    shown = { page, query }
    draw()
  }
  let data, failure
  try {
    server = await get('v1/console/server/state', {}, mine.signal)
    const current = pageAt(page)
    if (current.inNamespace) namespaces = (await get('v1/console/namespaces', {}, mine.signal)).data
    data = await current.load?.(query, mine.signal)
  } catch (error) {
    if (!mine.signal.aborted && error.status === 403 && !query.ns && pages[page]?.inNamespace && namespaces.length > 1) {
      return narrow({ ns: namespaces[1].namespace }) // some may not see the first one, public
    }
    failure = error
    data = shown.data
  }
  if (mine !== loading) return
  if (!document.hidden) timer = setTimeout(load, pageAt(page).pause ?? 3000)
  shown = { page, query, data, failure }
  draw()
}

// pageAt returns what is to be shown at an address: perhaps the sign-in first.
function pageAt(page) {
  if (server?.auth_admin_request === 'true') return firstAdminPage
  if (server?.auth_enabled === 'true' && !session()) return signInPage
  if (page === 'sign-in') return signInPage
  return pages[page] ?? { title: () => t('Page not found'), view: () => html`<p><a href=${link('')}>${t('Overview')}</a></p>` }
}

// choices are the namespaces, and the one of the address when nobody has created it: clients may use any.
const choices = ns => namespaces.some(n => n.namespace === ns) ? namespaces : [...namespaces, { namespace: ns, namespaceShowName: ns || 'public' }]

function draw() {
  const { page, query, data, failure } = shown
  const current = pageAt(page)
  const title = current.title(query)
  document.title = `${title} · Nactor`
  const alone = current === firstAdminPage || current === signInPage
  render(html`
    <header>
      <a class="name" href=${link('')}><img src="console/logo.svg" alt="" width="28" height="28" />Nactor</a>
      ${!alone && html`<nav aria-label=${t('Menu')}>${menu().map(([to, { title }]) =>
        html`<a href=${link(to)} aria-current=${(to === page || to === current.below) && 'page'}>${title({})}</a>`)}</nav>`}
      <div class="about">
        ${server?.auth_enabled === 'false' && html`<p>${t('Authentication is off: anyone who can reach this port can read and change services and configurations.')}</p>`}
        ${session() ? html`<p>${session().user}</p><button class="plain" onClick=${() => changePassword(session().user)}>${t('Change password')}</button>
          <button class="plain" onClick=${() => { signOut(); load() }}>${t('Log out')}</button>`
          : server?.auth_enabled === 'false' && !alone && html`<a href=${toSignIn()}>${t('Log in')}</a>`}
        <button class="plain" lang=${language === 'zh' ? 'en' : 'zh'} onClick=${() => setLanguage(language === 'zh' ? 'en' : 'zh')}>${language === 'zh' ? 'English' : '中文'}</button>
      </div>
    </header>
    <main class=${alone ? 'alone' : ''}>
      <div class="title"><h1 tabindex="-1">${title}</h1>${current.inNamespace && html`<label class="filter">${t('Namespace')}
        <select onChange=${e => narrow({ ns: e.target.value })}>${choices(query.ns ?? '').map(n =>
          html`<option value=${n.namespace} selected=${n.namespace === (query.ns ?? '')}>${n.namespaceShowName}</option>`)}</select></label>`}</div>
      ${failure && html`<${Problem} error=${failure} />`}
      ${data || !current.load ? current.view(data, query) : !failure && html`<p class="quiet">${t('Loading…')}</p>`}
    </main>`, document.body)
}

// showCurrent scrolls the menu of a phone to the page that is shown.
const showCurrent = () => document.querySelector('[aria-current=page]')?.scrollIntoView({ block: 'nearest', inline: 'center' })

addEventListener('hashchange', event => {
  const before = new URL(event.oldURL).hash.split('?')[0]
  load() // draws the new page's frame at once
  if (before === location.hash.split('?')[0]) return
  // Not after the data has arrived: the user may be typing by then.
  document.querySelector('h1').focus()
  showCurrent()
})
addEventListener('changed', load)
document.addEventListener('visibilitychange', () => !document.hidden && load())
load().then(showCurrent)
