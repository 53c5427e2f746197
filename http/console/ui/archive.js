// Config export and import, as ZIP archives that are compatible with Nacos.
import { openDialog } from './form.js'
import { t } from './i18n.js'
import { send, bulkTimeout } from './api.js'
import { reviewImport } from './import-review.js'

const path = 'v1/cs/configs'

// exportConfigs downloads the configs that match a search, or those with the given IDs.
export async function exportConfigs(ns, search, ids = '') {
  const options = { patience: bulkTimeout, signal: new AbortController().signal } // a download goes on if the user leaves the page
  const file = URL.createObjectURL(await send('GET', path, { exportV2: true, tenant: ns, ...search, ids }, options))
  Object.assign(document.createElement('a'), {
    href: file,
    download: `configurations-${ns || 'public'}.zip`,
  }).click()
  setTimeout(() => URL.revokeObjectURL(file), 60_000) // some browsers read it only after the user picks a location
}

export const importConfigs = (ns = '') =>
  openDialog({
    title: t('Import configurations'),
    ns,
    action: t('Preview'),
    text: t('Import a ZIP file exported from Nactor or Nacos.'),
    fields: [{ name: 'file', label: t('ZIP file'), type: 'file', accept: '.zip' }],
    run: ({ file }) => review(ns, file),
  })

function review(ns, file) {
  const request = async (params, fingerprints) => {
    const form = new FormData()
    form.set('file', file)
    if (fingerprints) form.set('fingerprints', fingerprints.join())
    const query = new URLSearchParams({ import: true, namespace: ns, ...params })
    return (await send('POST', `${path}?${query}`, form, { patience: bulkTimeout, writes: !params.preview })).data
  }
  const withContent = item => (item.content ? { ...item, loadContent: () => item.content } : item)
  return reviewImport({
    ns,
    title: t('Import {what}?', { what: file.name }),
    action: t('Import'),
    actionAnyway: t('Import anyway'),
    resultTitle: n => t('{n} imported', { n }),
    preview: async () => {
      const plan = await request({ preview: true })
      return { ...plan, items: plan.items.map(withContent) }
    },
    write: (policy, items) => request({ policy }, items?.map(item => item.fingerprint)),
  })
}
