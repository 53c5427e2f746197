// Finds the rollbacks in a config's history. It does not record why a config was published, but the timeline does.
import { Component } from './ui.js'
import { get, reported } from './api.js'

const maxSkew = 5000 // ms between a history entry and the event of the same write
const timeOf = item => new Date(item.time).getTime()

// isEventOf reports whether an event has the variant and the checksums of a change.
export const isEventOf = (change, event) =>
  change.gray === (event.gray ?? '').replace('/', '_') &&
  change.before?.md5 === event.previousMd5 &&
  change.after?.md5 === event.md5

function isRollback(change, events) {
  const distance = event => Math.abs(timeOf(event) - timeOf(change))
  const [nearest] = events
    .filter(event => isEventOf(change, event) && distance(event) < maxSkew)
    .sort((a, b) => distance(a) - distance(b))
  return nearest?.cause === 'rollback'
}

const idsOf = changes => changes.map(change => change.id).join()

// WithRollbacks passes its changes to view, with the rollbacks marked. It loads the events by itself, so
// that a slow search of the timeline does not delay the page.
export class WithRollbacks extends Component {
  state = { events: [] }
  componentDidMount() {
    this.load()
  }
  componentDidUpdate(previous) {
    if (idsOf(previous.changes) !== idsOf(this.props.changes)) this.load()
  }
  componentWillUnmount() {
    this.request?.abort()
  }
  load() {
    const { of: key, changes } = this.props
    if (changes.length === 0) return
    this.request?.abort()
    this.request = new AbortController()
    const filter = {
      kind: 'config.published',
      namespaceId: key.tenant || 'public',
      group: key.group,
      dataId: key.dataId,
      since: timeOf(changes.at(-1)) - maxSkew,
      until: timeOf(changes[0]) + maxSkew,
    }
    get('v1/console/events', filter, this.request.signal).then(({ events }) => this.setState({ events }), reported)
  }
  render({ changes, view }, { events }) {
    return view(changes.map(change => ({ ...change, rollback: isRollback(change, events) })))
  }
}
