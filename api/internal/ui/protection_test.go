package ui_test

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestThePageLeadsFromACauseToEachOfItsVolumes(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	for i := range 53 {
		name := fmt.Sprint("disk-", i)
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: name, Name: name, ProjectID: fmt.Sprint("p", i), Size: int64(i + 1), Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: i == 0}})
	}
	n.Work(t)
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true}}
		}
	}).Handler())
	click := func(on apitest.Answer, link string) apitest.Answer {
		t.Helper()
		found := regexp.MustCompile(`href="([^"]*)">` + link).FindSubmatch(on.Body)
		if found == nil {
			t.Fatalf("no link %q in %s", link, on.Body)
		}
		return b.open(string(found[1]), nil)
	}
	page := click(b.open("/ui", nil), "Protection")
	wantText(t, page, "52 volumes are not protected.", "1 volume is protected. No instance was checked", "lockstep volume retype", "disk-52")
	if last := click(click(page, "Show them"), "Next page"); bytes.Count(last.Body, []byte(">disk-")) != 2 {
		t.Errorf("want the last 2 volumes: %s", last.Body)
	}
	all := click(page, "List all volumes")
	wantText(t, click(all, "Next page"), "disk-0", "replicates to site-b")
	wantText(t, b.open("/ui/volumes?search=typo", nil), "No volume matches.")

	first := func(of apitest.Answer) string {
		return string(regexp.MustCompile(`>(disk-\d+)<`).FindSubmatch(of.Body)[1])
	}
	byName := click(all, "Volume<")
	got := []string{first(all), first(click(all, "Protection</a></th>")), first(byName), first(click(byName, "Volume<")), first(click(all, "Size"))}
	if want := []string{"disk-1", "disk-0", "disk-0", "disk-9", "disk-52"}; !slices.Equal(got, want) {
		t.Errorf("by risk, reversed, by name, reversed and by size, the first volumes are %v, want %v", got, want)
	}
	wantText(t, click(byName, "disk-0<"), "Volume disk-0 is protected by site-b.", "not tested", "the replica has every write from before")
	wantText(t, click(byName, "disk-1<"), "Volume disk-1 is not protected.", "lockstep volume retype disk-1 TYPE --migrate", ">p1<")
	wantText(t, b.open("/ui/volumes/typo", nil), "There is no volume typo")
	wantText(t, b.open("/ui/volumes?sort=colour", nil), "must be one of risk, lag, name, size")
}
