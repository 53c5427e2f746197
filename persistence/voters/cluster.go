package voters

// ClusterDocument is the name of the document in which a recovery stores the random id of the new
// cluster. It is part of the first snapshot, so every member that has any data has it.
const ClusterDocument = "cluster-id"

// OriginalCluster is the id of every cluster that was never recovered.
const OriginalCluster = "original"
