// The confirmation on a config's page after the user has published it.
import { html } from './ui.js'
import { refresh } from './router.js'
import { t, number } from './i18n.js'

let published = null // until the user edits again, or leaves the page
let shownListeners = []

// confirmPublished takes a version, {content, gray, tag}. A gray release without a tag is the beta release.
// It resolves once the page has the version. Until then, an edit would start from the previous content.
export function confirmPublished(version) {
  published = { ...version, listenersBefore: shownListeners }
  return refresh()
}

export function dismissPublished() {
  if (!published) return
  published = null
  refresh()
}

addEventListener('hashchange', () => {
  published = null
})

// delivery also counts the clients that listened before: one that is slow to apply the change, or that it
// has crashed, is no longer listed.
function delivery(version, releases, listeners) {
  const all = new Set([...published.listenersBefore, ...listeners].map(([ip]) => ip)).size
  if (all === 0) return t('No clients are listening to this configuration.')
  const others = listeners.map(([, md5]) => md5).filter(md5 => md5 !== version.md5)
  const onGray = others.filter(md5 => releases.some(r => r.md5 === md5)).length
  const counts = { n: number(listeners.length - others.length), all: number(all), gray: number(onGray) }
  return onGray > 0
    ? t('Clients that have it: {n} of {all}. Keeping their gray release: {gray}.', counts)
    : t('Clients that have it: {n} of {all}.', counts)
}

// Published counts only for the user's version: not before the page has loaded it, or after it was replaced.
export function Published({ config, releases, listeners }) {
  shownListeners = listeners
  const version = published?.gray ? releases.find(r => r.tag === (published.tag ?? '')) : config
  const isCurrent = published && version?.content === published.content
  return html`
    <div class="published" role="status">
      ${isCurrent && html`
        <p>
          <b>${published.gray ? t('The gray release is published.') : t('Published.')}</b>
          ${' '}${delivery(version, releases, listeners)}
        </p>
        <button onClick=${dismissPublished}>${t('Dismiss')}</button>
      `}
    </div>
  `
}
