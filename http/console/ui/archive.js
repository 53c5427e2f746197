// Config export and import, as ZIP archives that are compatible with Nacos.
import { html } from './ui.js'
import { refresh } from './router.js'
import { openDialog } from './form.js'
import { t, number } from './i18n.js'
import { get, send } from './api.js'
import { translateMessage } from './server-texts.js'

const path = 'v1/cs/configs'

// exportConfigs downloads the configs that match a search, or those with the given IDs.
export async function exportConfigs(ns, search, ids = '') {
  const file = URL.createObjectURL(await get(path, { exportV2: true, tenant: ns, ...search, ids }))
  Object.assign(document.createElement('a'), {
    href: file,
    download: `configurations-${ns || 'public'}.zip`,
  }).click()
  setTimeout(() => URL.revokeObjectURL(file), 60_000) // some browsers read it only after the user picks a location
}

// policyField is the form field that selects how to handle configs that already exist.
export const policyField = () => ({
  name: 'policy',
  label: t('If a configuration already exists'),
  options: [
    { value: 'SKIP', label: t('Skip') },
    { value: 'OVERWRITE', label: t('Overwrite') },
    { value: 'ABORT', label: t('Abort') },
  ],
})

// showImportResult reports the outcome of an import or clone.
export function showImportResult({ succCount, failData = [], skipData = [], unrecognizedData = [] }, title) {
  const notImported = [...failData, ...skipData]
    .map(c => c.dataId)
    .concat(unrecognizedData.map(u => translateMessage(u.reason ? `${u.itemName}: ${u.reason}` : u.itemName)))
  refresh()
  openDialog({
    title: title(number(succCount)),
    body: notImported.length > 0 && html`
      <p class="names" tabindex="0">${t('Not imported: {names}', { names: notImported.join(', ') })}</p>
    `,
  })
}

// withGrayRelease returns the items of a preview that would be overwritten while they have a gray release.
export const withGrayRelease = items => items.filter(i => i.hasGrayRelease && !i.same)

export const GrayNote = ({ list }) =>
  list.length > 0 && html`
    <div class="note">
      <p>
        ${t('These configurations have a gray release. Its clients keep it and do not get the new content; a rollout is stopped.')}
      </p>
      <ul class="names" tabindex="0" aria-label=${t('Configurations')}>
        ${list.map(i => html`
          <li>${i.group} / ${i.dataId}</li>
        `)}
      </ul>
    </div>
  `

export const importConfigs = (ns = '') =>
  openDialog({
    title: t('Import configurations'),
    ns,
    action: t('Import'),
    text: t('Import a ZIP file exported from Nactor or Nacos.'),
    fields: [{ name: 'file', label: t('ZIP file'), type: 'file', accept: '.zip' }, policyField()],
    run: async ({ file, policy }) => {
      const form = new FormData()
      form.set('file', file)
      const request = async more =>
        (
          await send(
            'POST',
            `${path}?${new URLSearchParams({ import: true, namespace: ns, policy, ...more })}`,
            form,
          )
        ).data
      const run = async () => showImportResult(await request(), n => t('{n} imported', { n }))
      const gray = policy === 'OVERWRITE' ? withGrayRelease((await request({ preview: true })).items) : []
      if (!gray.length) return run()
      openDialog({
        title: t('Import configurations'),
        ns,
        action: t('Overwrite'),
        danger: true,
        body: html`<${GrayNote} list=${gray} />`,
        run,
      })
    },
  })
