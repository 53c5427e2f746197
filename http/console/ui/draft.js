// Editing a config's content. Unpublished edits are kept for as long as the browser tab is open.
import { html, Component, Badge } from './ui.js'
import { ActionButton } from './form.js'
import { t } from './i18n.js'
import { session } from './api.js'
import { mayWriteConfig } from './access.js'
import { Editor, formats, formatOf } from './editor.js'
import { isCiphertext, reviewPublish } from './publish.js'
import { GrayReleases } from './gray.js'
import { dismissPublished } from './published.js'
import { propose } from './rollout.js'
import { check, syntaxErrorOf } from './syntax.js'

const maxLiveCheck = 2 << 20 // larger content is sent only for the review

// Draft shows the published content until the user edits it. A draft is {text, type, base, to}: base is
// the version that it started from, and to is the gray release that it is meant for. find is a text to mark.
export class Draft extends Component {
  storageKey = `nactor-draft ${JSON.stringify([session()?.user, this.props.of])}`
  state = { draft: JSON.parse(sessionStorage.getItem(this.storageKey)) }
  componentDidMount() {
    this.validate()
  }
  componentDidUpdate() {
    this.validate()
  }
  componentWillUnmount() {
    clearTimeout(this.timer)
    this.request?.abort()
  }

  format = () => this.state.draft?.type ?? formatOf(this.props.config, this.props.of.dataId)
  text = () => this.state.draft?.text ?? this.props.config?.content ?? ''

  save(draft) {
    if (draft) dismissPublished()
    let unsaved = false
    sessionStorage.removeItem(this.storageKey)
    try {
      if (draft) sessionStorage.setItem(this.storageKey, JSON.stringify(draft))
    } catch {
      unsaved = true // over the browser's quota
    }
    this.setState({ draft, unsaved, discarded: null })
  }
  // The whole draft is kept, so that a restored draft still conflicts with what was published since its base.
  discard = () => {
    const discarded = this.state.draft
    this.save(null)
    this.setState({ discarded })
  }
  restore = () => this.state.discarded && this.save(this.state.discarded)
  edit = change => this.save({ text: this.text(), base: this.props.config, ...this.state.draft, ...change })
  editGray = release =>
    this.save({ text: release.content, base: release, to: { tag: release.tag, betaIps: release.betaIps } })

  // validate has the server check the syntax, debounced while the user types.
  validate() {
    const text = this.text()
    const format = this.format()
    const input = `${format} ${text}`
    if (input === this.validated) return
    this.validated = input
    clearTimeout(this.timer)
    this.request?.abort()
    const { signal } = this.request = new AbortController()
    this.timer = setTimeout(async () => {
      const syntaxError =
        text.length > maxLiveCheck || isCiphertext(this.props.config)
          ? null
          : await syntaxErrorOf(this.props.of.dataId, format, text, signal)
      if (!signal.aborted) this.setState({ syntaxError: syntaxError?.unchecked ? null : syntaxError })
    }, 400)
  }
  reformat = async () => {
    const content = this.text()
    const { formatted } = await check({ type: this.format(), content, format: true })
    const editedMeanwhile = this.text() !== content
    if (formatted !== undefined && !editedMeanwhile) this.editor?.replace(formatted)
  }
  review = async () => {
    const { of: key } = this.props
    const { text, base, to } = this.state.draft
    const format = this.format()
    await reviewPublish({
      key,
      base,
      to,
      format,
      chooseTarget: true,
      version: text === base?.content ? base : { content: text },
      done: () => this.save(null),
      title: t('Publish {what}?', { what: key.dataId }),
      action: t('Publish'),
    })
  }
  propose = async () => {
    const { text, base } = this.state.draft
    const syntaxError = await syntaxErrorOf(this.props.of.dataId, this.format(), text)
    await propose({ key: this.props.of, base, content: text, syntaxError, done: () => this.save(null) })
  }
  render({ of: key, config, releases, find }, { draft, discarded, unsaved, syntaxError }) {
    const format = this.format()
    const writable = mayWriteConfig(key)
    const mayPropose = Boolean(config) && !isCiphertext(config) && !draft?.to
    const editable = writable || mayPropose
    const grayReleases = releases.filter(r => !r.rollout) // a rollout shows its own
    return html`
      <div class="draft">
        ${grayReleases.length > 0 && html`
          <${GrayReleases} of=${key} config=${config} list=${grayReleases} edit=${!draft && this.editGray} />
        `}
        ${isCiphertext(config) && html`
          <p class="note">
            ${t('This is ciphertext that the server does not decrypt. Change it with a client that has the encryption plugin.')}
          </p>
        `}
        <${Editor}
          label=${t('Content')}
          format=${format}
          value=${this.text()}
          readOnly=${!editable}
          error=${syntaxError}
          change=${text => this.edit({ text })}
          undo=${this.restore}
          ready=${editor => {
            this.editor = editor
            if (find) editor.mark(find)
          }}
        />
        <div role="status">
          ${syntaxError && html`
            <p class="note">
              ${syntaxError.message}
              ${syntaxError.line && html`
                <button onClick=${() => this.editor?.goTo(syntaxError.line)}>
                  ${t('Go to line {line}', { line: syntaxError.line })}
                </button>
              `}
            </p>
          `}
          ${unsaved && html`
            <p class="note">${t('The browser cannot store these edits. They are lost if you leave this page.')}</p>
          `}
        </div>
        <div class="actions">
          ${writable && html`
            <${ActionButton} class="primary" disabled=${!draft} run=${this.review}>${t('Publish…')}<//>
          `}
          ${mayPropose && html`
            <${ActionButton} class=${writable ? '' : 'primary'} disabled=${!draft} run=${this.propose}>
              ${t('Propose…')}
            <//>
          `}
          ${(draft || discarded) && html`
            <button onClick=${draft ? this.discard : this.restore}>${draft ? t('Discard changes') : t('Restore discarded changes')}</button>
          `}
          ${draft && html`
            <${Badge} kind="warn">
              ${draft.to ? t('unpublished changes to a gray release') : t('unpublished changes')}
            <//>
          `}
          <button onClick=${() => this.editor?.search()}>${editable ? t('Find and replace') : t('Find')}</button>
          ${writable && html`
            <label class="filter">
              ${t('Format')}
              <select onChange=${e => this.edit({ type: e.target.value })}>
                ${formats.map(f => html`
                  <option value=${f} selected=${f === format}>${f}</option>
                `)}
              </select>
            </label>
          `}
          ${editable && format === 'json' && html`<${ActionButton} run=${this.reformat}>${t('Format JSON')}<//>`}
          <small>${t('Press Esc and then Tab to leave the editor.')}</small>
        </div>
      </div>
    `
  }
}
