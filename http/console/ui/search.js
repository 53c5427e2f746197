// The search across all namespaces: a dialog that / and Ctrl+K open. It follows ARIA's combobox pattern.
import { html, Component, Badge, ErrorMessage } from './ui.js'
import { link } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, reported } from './api.js'
import { namespaceId, namespaceLabel } from './namespace.js'

const typingPause = 150 // ms

const linkTo = r => link(r.kind === 'config' ? 'config' : 'service', { ns: namespaceId(r.namespace), group: r.group, name: r.name, q: r.address })
const kindName = kind => ({ service: t('Service'), config: t('Configuration'), instance: t('Instance') })[kind]

class Search extends Component {
  state = { results: [], at: 0 }
  componentWillUnmount() { this.request?.abort() }
  componentDidUpdate() { document.getElementById(`result-${this.state.at}`)?.scrollIntoView({ block: 'nearest' }) }
  find = async text => {
    this.request?.abort()
    const { signal } = this.request = new AbortController()
    let found = { results: [] }, error
    if (text) {
      await new Promise(resolve => setTimeout(resolve, typingPause))
      await get('v1/console/search', { text }, signal).then(response => { found = response.data }, failure => { error = reported(failure) })
    }
    if (signal.aborted) return false
    return new Promise(resolve => this.setState({ text, results: found.results, more: found.more, error, at: 0 }, () => resolve(true)))
  }
  onKeyDown = async event => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key], count = this.state.results.length
    if (event.isComposing || !step && event.key !== 'Enter') return
    event.preventDefault()
    if (step) this.setState(({ at }) => ({ at: count && (at + step + count) % count }))
    else if (await this.found) document.getElementById(`result-${this.state.at}`)?.click() // not a result for an earlier text
  }
  render(_, { text, results, more, error, at }) {
    const status = more ? t('There are more results. Type more of the name.') : results.length ? t('Results: {n}', { n: number(results.length) })
      : text && !error ? t('Nothing found.') : t('Finds services, configurations and instance addresses in all namespaces.')
    return html`<input autofocus autocomplete="off" spellcheck="false" role="combobox" aria-label=${t('Name or address')} placeholder=${t('Name or address')}
        aria-autocomplete="list" aria-controls="results" aria-expanded=${results.length > 0} aria-activedescendant=${results.length ? `result-${at}` : null}
        onInput=${e => { this.found = this.find(e.target.value.trim()) }} onKeyDown=${this.onKeyDown} />
      <div id="results" role="listbox" aria-label=${t('Search')} tabindex="-1" hidden=${!results.length}>${results.map((r, i) => html`
        <a id="result-${i}" role="option" tabindex="-1" aria-selected=${i === at} href=${linkTo(r)} onClick=${e => e.ctrlKey || e.metaKey || e.target.closest('dialog').close()}>
          <${Badge}>${kindName(r.kind)}<//><b>${r.address ?? r.name}</b><small>${[namespaceLabel(r.namespace), r.group, r.address && r.name].filter(Boolean).join(' · ')}</small></a>`)}</div>
      ${error && html`<${ErrorMessage} error=${error} />`}<p class="muted" role="status">${status}</p>`
  }
}

export const SearchButton = () => html`<button class="search" aria-keyshortcuts="/ Control+K Meta+K"
  onClick=${() => openDialog({ title: t('Search'), body: html`<${Search} />` })}>${t('Search')}<kbd aria-hidden="true">/</kbd></button>`

addEventListener('keydown', event => {
  const command = event.ctrlKey || event.metaKey, target = event.composedPath()[0] // the editor is in a shadow tree
  const typing = target.isContentEditable || target.matches('input:not([type=checkbox]), textarea, select')
  const wanted = command ? event.key?.toLowerCase() === 'k' && !event.shiftKey && !event.altKey : event.key === '/' && !typing
  const button = document.querySelector('button.search')
  if (!wanted || !button || event.defaultPrevented || document.querySelector('dialog')) return
  event.preventDefault()
  button.click()
})
