// A list of events that keeps itself up to date.
import { html, Component, Badge, ErrorMessage, OldData } from './ui.js'
import { link } from './router.js'
import { ActionButton } from './form.js'
import { t, time } from './i18n.js'
import { get, reported } from './api.js'
import { namespaceLabel } from './namespace.js'
import { showChangeOf } from './history.js'
import { describe, severity } from './sentences.js'

const path = 'v1/console/events', pollInterval = 3000, typingDelay = 300

function paramsOf({ filter: { namespace, config, ...filter }, limit }) {
  const params = Object.entries({ ...filter, namespaceId: namespace, dataId: config })
  return { ...Object.fromEntries(params.map(([name, value]) => [name, value || null])), limit }
}

const identity = props => JSON.stringify([paramsOf(props), props.cursor, props.paused])

// Events takes {filter, cursor, limit, paused, none, footer(next)}. filter has the query parameters of
// the timeline page, and the API's partial and fold. It loads by itself, so that a node that does not
// respond delays no other content.
export class Events extends Component {
  state = {}
  componentDidMount() { this.schedule(0) }
  componentDidUpdate(previous) {
    if (identity(previous) !== identity(this.props)) this.schedule(typingDelay)
  }
  componentWillUnmount() { this.cancel() }

  cancel() {
    clearTimeout(this.timer)
    this.request?.abort()
  }
  schedule(delay, follow) {
    this.cancel()
    this.timer = setTimeout(() => document.hidden && follow ? this.schedule(pollInterval, follow) : this.load(follow), delay)
  }
  // load first asks only for what was stored since follow: a whole search can read every event on disk.
  async load(follow) {
    const { signal } = this.request = new AbortController(), { cursor, paused } = this.props
    const params = paramsOf(this.props), shown = identity(this.props), began = Date.now()
    try {
      let page = follow && await get(path, { ...params, after: follow }, signal)
      const unchanged = page && !page.events.length && !page.more && `${page.missingNodes}` === `${this.state.page.missingNodes}`
      if (!unchanged) {
        page = await get(path, { ...params, cursor }, signal)
        this.setState({ page, shown, error: null })
      }
      this.loadedAt = began
      if (!paused && !cursor) this.schedule(Math.max(pollInterval, 10 * (Date.now() - began)), page.follow) // folding a large import is slow
    } catch (error) {
      if (signal.aborted) return
      this.setState({ error: reported(error) })
      if (error.status !== 400) this.schedule(pollInterval)
    }
  }
  render({ none, footer }, { page, shown, error }) {
    const outdated = shown !== identity(this.props), failure = error && html`<${ErrorMessage} error=${error} retried />`
    if (!page || error && outdated) return failure || html`<p class="muted">${t('Loading…')}</p>`
    const { events, missingNodes, next } = page
    return html`${failure}${error && html`<${OldData} since=${this.loadedAt} />`}
      ${missingNodes.length > 0 && html`<p class="note" role="status">${t('These nodes did not respond, so the events that only they have are missing: {nodes}', { nodes: missingNodes.join(', ') })}</p>`}
      ${events.length ? html`<ol class="events" aria-label=${t('Timeline')} aria-busy=${outdated}>${events.map(e => html`<${Event} key=${`${e.id} ${e.time}`} of=${e} />`)}</ol>`
        : html`<p class="muted">${next ? t('Nothing found so far. There are older events to search.') : none}</p>`}
      ${footer(next)}`
  }
}

function Event({ of: e }) {
  const place = [e.namespace && `${t('Namespace')} ${namespaceLabel(e.namespace)}`, e.group && `${t('Group')} ${e.group}`,
    e.cluster && e.cluster !== 'DEFAULT' && t('Cluster {name}', { name: e.cluster }), t('recorded by {node}', { node: e.node })]
  const until = new Date(Date.parse(e.time) + 1).toISOString() // exclusive; the event itself stays on top
  return html`<li class=${severity(e)}><time datetime=${e.time}>${time(e.time)}</time>
    <div><p>${describe(e).map(sentence => html`<span>${sentence}</span> `)}
      ${e.availability === 'lost' && html`<${Badge} kind="bad">${t('no instance available')}<//>`}
      ${e.availability === 'gained' && html`<${Badge} kind="ok">${t('service available')}<//>`}</p>
      <small>${place.filter(Boolean).join(' · ')}</small></div>
    <div class="actions">${['config.published', 'config.removed'].includes(e.kind) && e.md5 !== e.previousMd5 && html`<${ActionButton} class="plain" run=${() => showChangeOf(e)}>${t('Show diff')}<//>`}
      ${e.kind === 'bulk.change' && html`<a href=${link('timeline', { since: new Date(e.since).toISOString(), until, namespace: e.namespace, unfolded: true })}>${t('Show all')}</a>`}
      <a href=${link('timeline', { until })} title=${t('What happened just before this, anywhere')}>${t('Just before')}</a></div></li>`
}

// RecentEvents is the section on the page of a service, config or client.
export const RecentEvents = ({ filter }) => html`<h2>${t('Timeline')}</h2>
  <${Events} key=${JSON.stringify(filter)} filter=${filter} limit=${10} none=${t('No events yet.')}
    footer=${next => html`<p><a href=${link('timeline', { ...filter, exact: true })}>${next ? t('Show older events') : t('Open in the timeline')}</a></p>`} />`
