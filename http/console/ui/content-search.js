// The configs that contain a text. The text is in the URL's fragment, which browsers do not send.
import { createRef } from './vendor/preact.js'
import { html, Component } from './ui.js'
import { currentRoute, link, updateQuery, refresh } from './router.js'
import { t, number } from './i18n.js'
import { ask } from './api.js'
import { namespaceId, namespaceLabel } from './namespace.js'

export const title = () => t('Search content')
export const parentPage = 'configs'
export const pollInterval = Infinity // a search reads every config

const searchedText = () => currentRoute().query.q?.trim() ?? ''

export async function load(_, signal) {
  const text = searchedText()
  if (!text) return { text }
  const { data } = await ask('v1/console/search/content', { text, limit: 500 }, signal)
  return { text, found: data }
}

const fold = text => text.replace(/[A-Z]/g, letter => letter.toLowerCase()) // as the server does

// indexOfMatch returns where a search finds text in content, or -1.
export const indexOfMatch = (content, text) => fold(content).indexOf(fold(text))

function Line({ of: { line, text }, match }) {
  const from = indexOfMatch(text, match)
  const to = from + match.length
  return html`
    <code>
      <span class="muted">${line}: </span>
      ${text.slice(0, from)}
      <mark>${text.slice(from, to)}</mark>${text.slice(to)}</code>
  `
}

const joinFacts = facts => facts.filter(Boolean).join(' · ')

const details = r =>
  joinFacts([
    namespaceLabel(r.namespace),
    r.group,
    r.gray && `${t('gray release')} ${r.gray}`,
    r.lines > 1 && t('{n} matching lines', { n: number(r.lines) }),
  ])

const summary = ({ results, total, searched, encrypted, unreadable }) =>
  joinFacts([
    t('Results: {n}', { n: number(results.length) }),
    t('Searched: {n} of {all}', { n: number(searched), all: number(total) }),
    encrypted && t('Encrypted, and skipped: {n}', { n: number(encrypted) }),
    unreadable && t('Unreadable: {n}', { n: number(unreadable) }),
  ])

const warnings = {
  limit: t('The search stopped early: there are too many results. Type a longer text.'),
  time: t('The search stopped early: it took too long. Try a less busy node.'),
}

// Matches notes in the browser's history which result was opened, so that Back returns to that place.
class Matches extends Component {
  list = createRef()
  componentDidMount() {
    this.list.current.querySelectorAll('a')[history.state?.opened]?.focus()
  }
  render({ results, text }) {
    const linkTo = r =>
      link('config', { ns: namespaceId(r.namespace), group: r.group, name: r.name, gray: r.gray, find: text })
    return html`
      <ul class="matches" ref=${this.list}>
        ${results.map((r, i) => html`
          <li>
            <a href=${linkTo(r)} onClick=${() => history.replaceState({ opened: i }, '')}>${r.name}</a>
            <small>${details(r)}</small>
            <${Line} of=${r} match=${text} />
          </li>
        `)}
      </ul>
    `
  }
}

function submit(event) {
  event.preventDefault()
  const q = new FormData(event.target).get('q').trim()
  if (q === searchedText()) refresh()
  else updateQuery({ q })
}

export function view({ text, found }, { q = '' }) {
  const searching = q.trim() !== searchedText()
  return html`
    <form class="actions query" role="search" onSubmit=${submit}>
      <input key=${q} name="q" type="search" aria-label=${t('Content')} autocomplete="off" spellcheck=${false} defaultValue=${q} />
      <button class="primary">${t('Search')}</button>
    </form>
    <p class="muted" role="status">${searching ? t('Searching…') : found && summary(found)}</p>
    ${found?.stopped && html`<p class="note" role="alert">${warnings[found.stopped]}</p>`}
    ${found?.results.length > 0 && html`<${Matches} results=${found.results} text=${text} />`}
  `
}
