package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/actors/visibility"
	"nactor/internal/backup"
	"nactor/internal/nacosclient"
)

func TestPublishThenRead(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		app := w.newApplication()
		leader := w.awaitProgress()
		slow := w.others(leader)[0]
		time.Sleep(time.Second)                     // for gossip about who is ready
		w.setDiskLatency(slow, 10*time.Millisecond) // the quorum does not need it
		for _, writer := range w.others(slow) {
			app.must(writer, "POST", configPath+"&content=from-"+writer)
			app.await(0, slow, configPath, "from-"+writer)
			app.must(writer, "DELETE", configPath)
			app.await(0, slow, configPath, "404")
		}

		w.setDiskLatency(slow, 0)
		w.pauseNode(w.node(slow))
		began := time.Now()
		for i := range 5 {
			app.must(leader, "POST", fmt.Sprint(configPath, "&content=", i))
		}
		if took := time.Since(began); took < visibility.MaxWait || took >= 2*visibility.MaxWait {
			w.t.Errorf("five writes beside a paused node took %v, want one wait of %v", took, visibility.MaxWait)
		}
		w.resumeNode(w.node(slow))
	})
}

func TestRestoreWaitsAtItsEnd(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.startAll()
		client := w.newApplication().at(w.awaitProgress())
		follower := w.node(w.others(w.awaitProgress())[0])
		time.Sleep(time.Second) // for gossip about who is ready
		w.pauseNode(follower)
		defer w.resumeNode(follower)
		var objects []*backup.Object
		for i := range 3 {
			objects = append(objects, &backup.Object{Config: &backup.Config{Group: "G", DataID: fmt.Sprint("c", i), Content: "restored"}})
		}
		var waited []bool
		began := time.Now()
		for result, err := range client.Put(w.t.Context(), slices.Values(objects), nacosclient.PutOptions{}) {
			if err != nil || result.Err != nil {
				w.t.Fatalf("restore: %+v, %v", result, err)
			}
			waited = append(waited, time.Since(began) >= visibility.MaxWait)
		}
		if want := []bool{false, false, true}; !slices.Equal(waited, want) {
			w.t.Errorf("the configs waited: %v, want %v", waited, want)
		}
	})
}
