// A config's beta and tag releases.
import { html, Table, Badge } from './ui.js'
import { openDialog, ActionButton } from './form.js'
import { t, time } from './i18n.js'
import { send, UserError } from './api.js'
import { mayWriteConfig } from './access.js'
import { Diff, Editor, formatOf } from './editor.js'
import { path, getConfig, getReleases, ifUnchanged, targetOf, publicationOf, Audience } from './publish.js'
import { syntaxErrorOf, SyntaxNote } from './syntax.js'
import { confirmPublished } from './published.js'

export const GrayReleases = ({ of: key, config, list, edit }) => html`<${Table} label=${t('Gray releases')} rows=${list} name=${r => r.tag} columns=${[
  { head: t('Gray release target'), cell: targetOf },
  { head: t('Published'), cell: r => html`<span>${time(r.lastModified)} ${r.outdated && html`<${Badge} kind="warn">${t('configuration changed since')}<//>`}</span>` },
  { head: t('Actions'), cell: r => html`<div class="actions wrap"><button onClick=${() => show(key, config, r)}>${t('Show diff')}</button>
    ${mayWriteConfig(key) && html`<button disabled=${!edit} onClick=${() => edit(r)}>${t('Edit')}</button>
      <${ActionButton} run=${() => promote(key, r.tag)}>${t('Promote…')}<//><button onClick=${() => stop(key, r)}>${t('Stop…')}</button>`}</div>` }]} />`

// GrayMatch shows the gray release in which a search has found a text. variant is "beta" or "tag/NAME".
export function GrayMatch({ releases, variant, find, format }) {
  const release = releases.find(r => variant === (r.tag ? `tag/${r.tag}` : 'beta'))
  if (!release) return null
  const label = t('Gray release for {target}', { target: targetOf(release) })
  return html`
    <h2>${label}</h2>
    <${Editor} label=${label} format=${format} value=${release.content} readOnly ready=${editor => editor.mark(find)} />
    <h2>${t('Current version')}</h2>
  `
}

const diff = (key, config, release) => html`<${Diff} before=${config?.content} after=${release.content} format=${formatOf(config, key.dataId)}
  labels=${[t('Current version'), t('Current gray release')]} />`

const show = (key, config, release) => openDialog({ title: key.dataId, ns: key.tenant, text: targetOf(release), body: diff(key, config, release), wide: true })

const stop = (key, release) => openDialog({
  title: t('Stop this gray release?'), ns: key.tenant, action: t('Stop'), danger: true,
  text: t('Its clients revert to the regular published content.'), body: html`<p>${t('Gray release target')}: ${targetOf(release)}</p>`,
  run: () => send('DELETE', path, { ...key, ...release.tag ? { tag: release.tag } : { beta: true } }, { headers: ifUnchanged(release) }),
})

// promote makes a gray release the regular content. The server rejects that if either has changed since this review.
async function promote(key, tag) {
  const [config, releases] = await Promise.all([getConfig(key), getReleases(key)]), release = releases.find(r => r.tag === tag)
  if (!release) throw new UserError(t('This has just ended.'))
  const syntaxError = release.encryptedDataKey && !config?.decrypted ? null : await syntaxErrorOf(key.dataId, formatOf(config, key.dataId), release.content)
  const newer = () => t('{who} published another version at {time}, after this gray release began. Promoting it undoes that publication.', publicationOf(config))
  openDialog({
    title: t('Make this gray release the regular content?'), ns: key.tenant, wide: true, danger: release.outdated,
    action: release.outdated ? t('Overwrite') : syntaxError ? t('Publish anyway') : t('Publish'),
    body: html`<${SyntaxNote} of=${syntaxError} />${release.outdated && html`<p class="note" role="alert">${newer()}</p>`}${diff(key, config, release)}<${Audience} releases=${releases.filter(r => r !== release)} />`,
    run: async () => {
      await send('POST', `${path}/releases/promote`, { ...key, tag: tag || null, md5: release.md5, baseMd5: config?.md5 })
      await confirmPublished({ content: release.content })
    },
  })
}
