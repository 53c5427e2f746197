// Reading, publishing and deleting configs. Every write is a compare-and-set on the reviewed version.
import { html } from './ui.js'
import { openDialog } from './form.js'
import { t, time, number } from './i18n.js'
import { get, send, mapConcurrently, UserError, staleError } from './api.js'
import { Diff, formatOf } from './editor.js'
import { DetailChanges } from './details.js'
import { modeField, planFields, reviewRollout } from './plan.js'
import { syntaxErrorOf, forces, SyntaxNote } from './syntax.js'
import { confirmPublished } from './published.js'
import { sortedByAddress, splitAddresses, isIP } from './addresses.js'

export const path = 'v1/cs/configs'

// getConfig returns a config with its metadata, or null if it does not exist.
export const getConfig = async (key, signal) => (await get(path, { ...key, show: 'all' }, signal)) || null
export const getReleases = async (key, signal) => (await get(`${path}/releases`, key, signal)).data
export const getListeners = async (key, signal) => {
  const { lisentersGroupkeyStatus: md5s } = await get(`${path}/listener`, key, signal)
  return sortedByAddress(Object.entries(md5s ?? {}), ([ip]) => ip)
}

// ifUnchanged returns the header that makes a write fail unless version is still current. No content
// has the MD5 'none', so for a missing version the write may only create.
export const ifUnchanged = version => ({ casMd5: version?.md5 ?? 'none' })

// isCiphertext reports whether a config is encrypted in a way that the server does not decrypt.
export const isCiphertext = config => Boolean(config?.encryptedDataKey) && !config.decrypted

export const targetOf = release =>
  release.tag ? t('clients with tag {tag}', { tag: release.tag }) : release.betaIps.replaceAll(',', ', ')

// Audience says who gets a change of the regular content, given the config's gray releases.
export function Audience({ releases }) {
  const kept = releases.filter(r => !r.rollout)
  return html`
    ${releases.some(r => r.rollout) && html`
      <p class="note">${t('This stops the rollout that is under way. Its canaries get this content too.')}</p>
    `}
    ${kept.length ? html`
      <div class="note">
        <p>
          ${t('These clients keep their gray release and do not get this change. Other listening clients receive it immediately.')}
        </p>
        <ul>
          ${kept.map(r => html`
            <li>${targetOf(r)}</li>
          `)}
        </ul>
      </div>
    ` : html`
      <p>${t('Listening clients receive the new content immediately.')}</p>
    `}
  `
}

// GrayAudience says who gets a gray release, and which gray release it replaces. edited is the one that the
// user started from, if any.
function GrayAudience({ releases, edited, betaIps = '', tag = '' }) {
  const existing = releases.find(r => r.tag === tag), addresses = splitAddresses(betaIps)
  const dropped = existing && !tag ? splitAddresses(existing.betaIps).filter(ip => !addresses.includes(ip)) : []
  const notes = existing?.rollout ? [t('A beta release replaces that of the rollout under way, and stops it.')] : [
    existing && edited?.tag !== tag && (tag
      ? t('This overwrites the gray release for {target}.', { target: targetOf(existing) })
      : t('A configuration has only one beta release. Publishing for IPs overwrites the beta release for {target}.', { target: targetOf(existing) })),
    addresses.length > 0 && dropped.length > 0 && t('These clients lose their gray release and revert to the regular content: {ips}', { ips: dropped.join(', ') }),
    !existing && edited?.tag === tag && t('This gray release has ended in the meantime. Publishing starts it again.'),
  ].filter(Boolean)
  return html`
    <p>${t('Only the clients of this gray release receive the new content.')}</p>
    ${notes.length > 0 && html`<div class="note" role="alert">${notes.map(note => html`<p>${note}</p>`)}</div>`}
  `
}

// publicationOf returns the author and the time of a config or a gray release, for a sentence.
export const publicationOf = version => ({
  who: version.createUser || version.createIp || t('Someone else'),
  time: time(version.modifyTime ?? version.lastModified),
})

// Changes shows how content differs from current, and in a conflict also how that differs from base.
export function Changes({
  note,
  base,
  current,
  conflict,
  content,
  format,
  label = t('Current version'),
  newLabel = t('Your version'),
}) {
  const theirs = () =>
    !current
      ? t('Someone else deleted this configuration in the meantime.')
      : t('{who} published another version at {time}. Publishing overwrites it.', publicationOf(current))
  return html`
    ${note && html`
      <p class="note" role="alert">${note}</p>
    `}
    ${conflict && html`
      <p class="note" role="alert">${theirs()}</p>
      <${Diff}
        before=${base?.content}
        after=${current?.content}
        format=${format}
        labels=${[t('When you started'), t('Their version')]}
      />
    `}
    <${Diff}
      before=${current?.content}
      after=${content}
      format=${format}
      labels=${[conflict ? t('Their version') : label, newLabel]}
    />
  `
}

const targetFields = to =>
  [
    {
      name: 'betaIps',
      label: t('Beta release IPs'),
      value: to?.betaIps,
      hint: t('Example: {example}', { example: '10.0.0.5,10.0.0.6' }),
    },
    {
      name: 'tag',
      label: t('Gray release tag'),
      value: to?.tag,
      maxlength: 16,
      hint: t('Clients send the tag in the Vipserver-Tag header.'),
    },
  ].map(field => ({ ...field, optional: true, when: v => v.mode === 'gray' }))

// grayTargetOf returns the target that the fields name: {betaIps, tag}, one of which is empty.
function grayTargetOf({ betaIps, tag }) {
  const addresses = splitAddresses(betaIps), invalid = addresses.filter(address => !isIP(address))
  if ((addresses.length > 0) === (tag !== '')) throw new UserError(t('Enter either beta IPs or a tag. To target both, publish twice.'))
  if (invalid.length > 0) throw new UserError(t('These are not IP addresses: {list}', { list: invalid.join(', ') }))
  return { betaIps: addresses.join(), tag }
}

// Only a gray release has a tag, which is empty for the beta release.
const isGray = version => version?.tag !== undefined

// changedSinceReview reports whether a publication would now end or overwrite something that the review did not
// show. The MD5 that the server compares covers neither details, nor a gray release's clients, nor a new rollout.
async function changedSinceReview({ key, attributes }, to, config, releases) {
  const ended = list => JSON.stringify(list.filter(r => to ? r.tag === to.tag : r.rollout).map(r => r.rollout ?? r.betaIps))
  if (ended(await getReleases(key)) !== ended(releases)) return true
  const latest = attributes && await getConfig(key)
  return Boolean(latest) && latest.md5 === config?.md5 && latest.modifyTime !== config.modifyTime
}

// reviewPublish shows what publishing changes, and publishes on confirmation. to is the target if that is a gray
// release. base is the version that the user started from. If it is no longer current, the
// dialog also shows the other change. If chooseTarget is set, the user can choose a rollout or a gray release.
// reviewed has the modification times of the config and its beta release. With it, any change since is an error.
export async function reviewPublish(spec) {
  const { key, base, version, to, title, action, note, chooseTarget, done, reviewed } = spec
  const { origin = base ?? null } = spec // base changes if the dialog is shown again
  const [config, releases] = await Promise.all([getConfig(key), getReleases(key)])
  const releaseFor = tag => releases.find(r => r.tag === tag)
  const overwritten = to ? releaseFor(to.tag) : config
  const current = overwritten ?? config
  const format = spec.format ?? formatOf(config, key.dataId)
  const conflict = current?.md5 !== base?.md5 && (!to || Boolean(overwritten))
  if (conflict && reviewed) throw staleError()
  // Content that comes from a gray release lacks what was published since that gray release began.
  const lacksRegularVersion = isGray(origin) && config && config.md5 !== origin.md5 &&
    (origin.outdated || config.modifyTime > origin.lastModified)
  const syntaxError =
    version.encryptedDataKey && !config?.decrypted ? null : await syntaxErrorOf(key.dataId, format, version.content)
  const mayRollOut = config && (config.decrypted || (!config.encryptedDataKey && !version.encryptedDataKey))
  const modes = modeField(
    mayRollOut ? ['all', 'steps', 'gray'] : ['all', 'gray'],
    spec.mode ?? (to ? 'gray' : 'all'),
  )
  const overwrites = ({ mode, tag = '' }) =>
    conflict || (mode === 'gray' ? releaseFor(tag) === current && isGray(current) && origin?.tag !== tag : lacksRegularVersion)

  async function publish(values) {
    const { mode } = values
    const gray = mode === 'gray' && grayTargetOf(values)
    const target = gray ? releaseFor(gray.tag) : config
    const reviewAgain = change => reviewPublish({ ...spec, origin, mode, base: target, to: gray, ...change })
    if (target && target !== current) { // the diff was for another target
      return reviewAgain({ base: origin?.tag === target.tag ? origin : target })
    }
    if (mode === 'steps') {
      return reviewRollout(key, '', { content: version.content, baseMd5: config.md5, force: forces(syntaxError) }, values, done)
    }
    if (!reviewed && await changedSinceReview(spec, gray, config, releases)) {
      return reviewAgain({ note: t('The configuration or its gray releases have changed in the meantime, so nothing was published. Review this again.') })
    }
    const headers = {
      ...ifUnchanged(target),
      ...spec.headers,
      ...(reviewed && { 'Nactor-Cas-Modified': reviewed }),
      ...(gray.betaIps && { betaIps: gray.betaIps }),
    }
    const { content, encryptedDataKey } = version
    try {
      const params = { ...key, ...spec.attributes, content, encryptedDataKey, type: format, appName: spec.appName, tag: gray.tag || null }
      await send('POST', path, params, { headers })
    } catch (error) {
      if (error.stale && !reviewed) return reviewAgain()
      throw error
    }
    await confirmPublished({ content, gray, tag: gray.tag })
    await done?.()
  }

  openDialog({
    title,
    ns: key.tenant,
    danger: overwrites({ mode: modes.value, ...to }),
    wide: true,
    fields: chooseTarget ? [modes, ...planFields(key), ...targetFields(to)] : [],
    body: html`
      <${SyntaxNote} of=${syntaxError} />
      <${Changes}
        note=${note}
        base=${base}
        current=${current}
        conflict=${conflict}
        content=${version.content}
        format=${format}
        label=${current === config ? undefined : t('Current gray release')}
        newLabel=${spec.newLabel}
      />
      ${spec.attributes && html`<${DetailChanges} config=${config} params=${{ ...spec.attributes, type: format, appName: spec.appName }} />`}
    `,
    summary: ({ mode, betaIps, tag }) => mode === 'gray'
      ? html`<${GrayAudience} releases=${releases} edited=${origin} betaIps=${betaIps} tag=${tag} />`
      : html`
        ${lacksRegularVersion && html`
          <p class="note" role="alert">
            ${t('{who} published another version at {time}, after this gray release began. Publishing overwrites it.', publicationOf(config))}
          </p>
        `}
        ${mode !== 'steps' && html`<${Audience} releases=${releases} />`}
      `,
    action: values =>
      values.mode === 'steps' ? t('Preview') : overwrites(values) ? t('Overwrite') : syntaxError ? t('Publish anyway') : action,
    run: publish,
  })
}

// reviewDelete lists configs and their listeners, and deletes the configs on confirmation. shown is
// the version on the page, if any. An unreadable config, status 500, has no version to compare.
export async function reviewDelete(keys, done, shown) {
  const ifReadable = response => response.catch(error => (error.status === 500 ? null : Promise.reject(error)))
  const list = await mapConcurrently(keys, async key => ({
    key,
    config: shown ?? (await ifReadable(getConfig(key))),
    listeners: await getListeners(key),
    releases: await ifReadable(getReleases(key)),
  }))
  const gray = list.filter(c => c.releases?.length).map(c => c.key.dataId)
  const clients = new Set(list.flatMap(c => c.listeners.map(([ip]) => ip)))
  openDialog({
    title:
      keys.length === 1
        ? t('Delete {what}?', { what: keys[0].dataId })
        : t('Delete {n} configurations?', { n: keys.length }),
    ns: keys[0].tenant,
    danger: true,
    action: t('Delete'),
    text: t('Clients can no longer read a deleted configuration. You can restore it from the history.'),
    body: html`
      ${clients.size > 0 && html`
        <p class="note" role="alert">
          ${t('Listening clients that lose their configuration: {n}', { n: number(clients.size) })}
        </p>
      `}
      ${gray.length > 0 && html`
        <p class="note">
          ${t('This also deletes the gray releases, and stops any rollout, of: {names}', {
            names: gray.join(', '),
          })}
        </p>
      `}
      <ul class="names" tabindex="0" aria-label=${t('Configurations')}>
        ${list.map(({ key, listeners }) => html`
          <li>
            ${key.group} / ${key.dataId} <span class="muted code">${listeners.map(([ip]) => ip).join(', ')}</span>
          </li>
        `)}
      </ul>
    `,
    run: async () => {
      await mapConcurrently(list, ({ key, config }) =>
        send('DELETE', path, key, { headers: config && ifUnchanged(config) }),
      )
      done()
    },
  })
}
