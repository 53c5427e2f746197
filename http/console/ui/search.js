// The search across all namespaces: a dialog that / and Ctrl+K open. It follows ARIA's combobox pattern.
import { createRef } from './vendor/preact.js'
import { html, Component, Badge, ErrorMessage } from './ui.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { ask, reported } from './api.js'
import { namespaceId, namespaceLabel } from './namespace.js'

const typingPause = 150 // ms

const linkTo = r =>
  link(r.kind === 'instance' ? 'service' : r.kind, {
    ns: namespaceId(r.namespace),
    group: r.group,
    name: r.name,
    q: r.address,
  })
const kindName = kind =>
  ({ service: t('Service'), config: t('Configuration'), instance: t('Instance'), mcp: t('MCP server') })[kind]

// searchNames returns the results and a status. The text may be a secret that is typed for a content
// search, so it stays out of the request's URL, which proxies log.
async function searchNames(text, signal) {
  await new Promise(resolve => setTimeout(resolve, typingPause))
  const { results, more } = (await ask('v1/console/search', { text }, signal)).data
  if (results.length === 0) {
    return { status: t('No name or address matches. Press Enter to search the content of configurations.') }
  }
  return {
    results,
    status: more
      ? t('There are more results. Type more of the name.')
      : t('Results: {n}', { n: number(results.length) }),
  }
}

const details = r => [namespaceLabel(r.namespace), r.group, r.address && r.name].filter(Boolean).join(' · ')

class Search extends Component {
  state = { results: [], at: 0 }
  componentWillUnmount() {
    this.request?.abort()
  }
  componentDidUpdate() {
    document.getElementById(`result-${this.state.at}`)?.scrollIntoView({ block: 'nearest' })
  }
  input = createRef()
  find = async () => {
    this.request?.abort()
    const { signal } = (this.request = new AbortController())
    const text = this.input.current.value.trim()
    const response = text ? await searchNames(text, signal).catch(failure => ({ error: reported(failure) })) : {}
    const { results = [], status, error } = response
    if (signal.aborted) return false
    return new Promise(resolve => this.setState({ results, status, error, at: 0 }, () => resolve(true)))
  }
  findContent = () => {
    const input = this.input.current
    input.closest('dialog').close()
    location.hash = link('search', { q: input.value.trim() })
  }
  open = () =>
    this.state.results.length ? document.getElementById(`result-${this.state.at}`).click() : this.findContent()
  onKeyDown = async event => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    const count = this.state.results.length
    if (event.isComposing || (!step && event.key !== 'Enter')) return
    event.preventDefault()
    if (step) this.setState(({ at }) => ({ at: count && (at + step + count) % count }))
    else if (event.shiftKey) this.findContent()
    else if (await this.found) this.open() // not a result for an earlier text
  }
  render(_, { results, status, error, at }) {
    const hint = t('Finds services, configurations, MCP servers and instance addresses in all namespaces.')
    const label = t('Name, address or content')
    return html`
      <div class="actions query">
        <input
          ref=${this.input}
          autofocus
          autocomplete="off"
          spellcheck="false"
          role="combobox"
          aria-label=${label}
          placeholder=${label}
          aria-autocomplete="list"
          aria-controls="results"
          aria-expanded=${results.length > 0}
          aria-activedescendant=${results.length ? `result-${at}` : null}
          onInput=${() => {
            this.found = this.find()
          }}
          onKeyDown=${this.onKeyDown}
        />
        <button aria-keyshortcuts="Shift+Enter" title="Shift+Enter" onClick=${this.findContent}>
          ${t('Search content')}
        </button>
      </div>
      <div id="results" role="listbox" aria-label=${t('Search')} tabindex="-1" hidden=${!results.length}>
        ${results.map((r, i) => html`
          <a
            id="result-${i}"
            role="option"
            tabindex="-1"
            aria-selected=${i === at}
            href=${linkTo(r)}
            onClick=${e => e.ctrlKey || e.metaKey || e.target.closest('dialog').close()}
          >
            <${Badge}>${kindName(r.kind)}<//>
            <b>${r.address ?? r.name}</b>
            <small>${details(r)}</small>
          </a>
        `)}
      </div>
      ${error && html`<${ErrorMessage} error=${error} />`}
      <p class="muted" role="status">${status ?? hint}</p>
    `
  }
}

export const SearchButton = () => html`
  <button
    class="search"
    aria-keyshortcuts="/ Control+K Meta+K"
    onClick=${() => openDialog({ title: t('Search'), body: html`<${Search} />` })}
  >
    ${t('Search')}
    <kbd aria-hidden="true">/</kbd>
  </button>
`

addEventListener('keydown', event => {
  const command = event.ctrlKey || event.metaKey
  const target = event.composedPath()[0] // the editor is in a shadow tree
  const typing = target.isContentEditable || target.matches('input:not([type=checkbox]), textarea, select')
  const wanted = command
    ? event.key?.toLowerCase() === 'k' && !event.shiftKey && !event.altKey
    : event.key === '/' && !typing
  const button = document.querySelector('button.search')
  if (!wanted || !button || event.defaultPrevented || document.querySelector('dialog')) return
  event.preventDefault()
  button.click()
})
