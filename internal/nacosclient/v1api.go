package nacosclient

// V1API is a version for which [Client.SyncAPI] uses the v1 API, which every Nactor serves.
const V1API = "2.0.0"
