package voters

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ClusterDocument is the name of the document in which a recovery stores the id of the new
// cluster. It is part of the first snapshot, so every member that has any data has it.
const ClusterDocument = "cluster-id"

// StoreDocument is the name of the document with the id of a cluster that was never recovered. A
// running cluster cannot write [ClusterDocument]: its nodes would reject the members that
// have not applied it yet.
const StoreDocument = "store-id"

// NewID returns a unique id for a store. Ids sort by their time of creation.
func NewID(created time.Time) string {
	return fmt.Sprintf("%09s%s", strconv.FormatInt(max(created.UnixMilli(), 0), 36), strings.ToLower(rand.Text()[:7]))
}
