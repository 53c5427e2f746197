package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

func TestLogServerPassesOnLinesWhileTheRequestLasts(t *testing.T) {
	var requests atomic.Int32
	s, err := ListenForLogs("127.0.0.1", func() { requests.Add(1) })
	if err != nil {
		t.Fatal(err)
	}
	post := func(target string, body io.Reader) (status int) {
		if response, err := http.Post("http://127.0.0.1"+target, "", body); err == nil {
			status = response.StatusCode
			response.Body.Close()
		}
		return status
	}
	if port, _, _ := strings.Cut(s.Target, "/"); post(port+"/guessed", nil) != http.StatusNotFound {
		t.Error("a wrong path is accepted")
	}
	body, log := io.Pipe()
	ended := make(chan int)
	go func() { ended <- post(s.Target, body) }()
	fmt.Fprint(log, strings.Repeat("x", 10_000), "\nafter a long line\nunread\n")
	for <-s.Lines != "after a long line\n" {
	}
	if n := requests.Load(); n != 1 {
		t.Errorf("%d logs have begun, want 1", n)
	}
	s.Close()
	log.Close()
	<-ended
}

func TestFollowLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listed := nacosclient.Registered{}
		for _, name := range []string{"ended", "updated", "twice", "foreign", "heartbeats", "repeated", "reconnected", "neighbor", "new"} {
			listed[naming.Key{Namespace: "public", Group: "g", Name: name}] = map[naming.Addr][]string{{IP: "127.0.0.1", Port: 80}: nil, {IP: "127.0.0.2", Port: 81}: nil}
		}
		listed[naming.Key{Namespace: "public", Group: "g", Name: "twice"}][naming.Addr{IP: "127.0.0.1", Port: 82}] = nil
		const client, behindNAT = "1700000000000_127.0.0.1_50000", "1700000000000_127.0.0.4_50000"
		const closed = "1600000000000_127.0.0.1_40000"
		registered := nacosclient.Registered{{Namespace: "public", Group: "g", Name: "foreign"}: {
			{IP: "127.0.0.2", Port: 81}: {behindNAT, client}, {IP: "127.0.0.1", Port: 80}: {behindNAT},
			{IP: "127.0.0.1", Port: 80, Cluster: "other"}: {"alive"},
		}, {Namespace: "public", Group: "g", Name: "repeated"}: {
			{IP: "127.0.0.2", Port: 81}: {client},
		}, {Namespace: "public", Group: "g", Name: "reconnected"}: {
			{IP: "127.0.0.1", Port: 80}: {closed},
		}, {Namespace: "public", Group: "g", Name: "neighbor"}: {
			{IP: "127.0.0.1", Port: 80}: {"1600000000000_127.0.0.1_40001"},
		}}
		log := make(chan string)
		go func() {
			log <- "INFO Client connection " + closed + " disconnect, remove instances and subscribers\n"
			for _, e := range [][]any{
				{"remove", "ended", client}, {"remove", "updated", client}, {"change", "updated", client},
				{"remove", "twice", client}, {"remove", "foreign", "1700000000000_127.0.0.3_50000"}, {"remove", "heartbeats", "127.0.0.1:80#true"},
				{"remove", "foreign", client}, {"remove", "foreign", behindNAT}, {"remove", "foreign", client},
				{"remove", "repeated", client}, {"change", "reconnected", client}, {"remove", "reconnected", client}, {"remove", "repeated", client},
				{"change", "repeated", client}, {"remove", "repeated", client}, {"remove", "neighbor", client},
				{"change", "new", client}, {"remove", "new", client},
			} {
				log <- fmt.Sprintf("INFO Client %s for service Service{namespace='public', group='g', name='%s', ephemeral=true, revision=3}, %s\n", e...)
				time.Sleep(updateTime * 2 / 3)
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var attempts []string
		FollowLog(ctx, log, registered, listed, func(_ context.Context, key naming.Key, in *naming.Instance) error {
			if attempts = append(attempts, fmt.Sprint(key.Name, " ", in.Port)); len(attempts) == 1 {
				return errors.New("unavailable")
			}
			return nil
		}, func(err error) { t.Error(err) })
		if want := []string{"ended 80", "ended 80", "foreign 81", "repeated 81", "reconnected 80", "repeated 81"}; !slices.Equal(attempts, want) {
			t.Errorf("got %q, want %q", attempts, want)
		}
	})
}
