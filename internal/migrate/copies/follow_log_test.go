package copies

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
	key := func(name string) naming.Key { return naming.Key{Namespace: "public", Group: "g", Name: name} }
	own, other := naming.Addr{IP: "127.0.0.1", Port: 80}, naming.Addr{IP: "127.0.0.2", Port: 81}
	listed := nacosclient.Registered{}
	for _, name := range []string{"ended", "updated", "twice", "foreign", "heartbeats", "repeated", "reconnected", "neighbor", "moved", "moving"} {
		listed[key(name)] = map[naming.Addr][]string{own: nil, other: nil}
	}
	listed[key("twice")][naming.Addr{IP: "127.0.0.1", Port: 82}] = nil
	listed[key("moved")][own] = []string{"127.0.0.1:80#true"}
	const client, behindNAT = "1700000000000_127.0.0.1_50000", "1700000000000_127.0.0.4_50000"
	const closed = "1600000000000_127.0.0.1_40000"
	for name, tt := range map[string]struct {
		registered nacosclient.Registered
		log        [][]any
		want       []string // the first attempt fails
	}{
		"by IP address": {
			log: [][]any{
				{"change", "ended", client}, {"remove", "ended", client}, {"remove", "updated", client}, {"change", "updated", client},
				{"remove", "twice", client}, {"remove", "foreign", "1700000000000_127.0.0.3_50000"}, {"remove", "heartbeats", "127.0.0.1:80#true"},
				{"remove", "moved", client}, {"change", "ended", client}, {"remove", "ended", client},
			},
			want: []string{"ended 80", "ended 80", "ended 80"},
		},
		"by Nacos's clients": {
			registered: nacosclient.Registered{
				key("foreign"):     {other: {behindNAT, client}, own: {behindNAT}, {IP: "127.0.0.1", Port: 80, Cluster: "other"}: {"alive"}},
				key("repeated"):    {other: {client}},
				key("reconnected"): {own: {closed}},
				key("neighbor"):    {own: {"1600000000000_127.0.0.1_40001"}},
			},
			log: [][]any{
				{"remove", "foreign", client}, {"remove", "foreign", behindNAT}, {"remove", "foreign", client},
				{"change", "neighbor", client}, {"remove", "neighbor", client}, {"remove", "moving", client},
				{"remove", "repeated", client}, {"change", "reconnected", client}, {"remove", "reconnected", client}, {"remove", "repeated", client},
			},
			want: []string{"foreign 81", "foreign 81", "repeated 81", "reconnected 80"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			log := make(chan string)
			go func() {
				log <- "INFO Client connection " + closed + " disconnect, remove instances and subscribers\n"
				for _, e := range tt.log {
					log <- fmt.Sprintf("INFO Client %s for service Service{namespace='public', group='g', name='%s', ephemeral=true, revision=3}, %s\n", e...)
					time.Sleep(updateTime * 2 / 3)
				}
			}()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var attempts []string
			FollowLog(ctx, log, tt.registered, listed, func(_ context.Context, key naming.Key, in *naming.Instance) error {
				attempts = append(attempts, fmt.Sprint(key.Name, " ", in.Port))
				if len(attempts) == 1 {
					return errors.New("unavailable")
				}
				return nil
			}, func(err error) { t.Error(err) })
			if !slices.Equal(attempts, tt.want) {
				t.Errorf("%s: got %q, want %q", name, attempts, tt.want)
			}
		})
	}
}
