package ui_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova creates boot volumes with an empty name, which the state stores as a space.
func TestABootVolumeInMaintenanceIsFoundFromTheOverview(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, replicatedVolume(plainVolume, " ", apitest.Project))
	n.Locate(t)
	n.Do(t, fsm.ResetVolume{ID: plainVolume, Status: fsm.StatusMaintenance})

	keystone, _ := apitest.FakeKeystone(t, apitest.EveryRole())
	server := apitest.NewServer(t, n, bothTargetsReplicate, func(c *api.Config) { c.Authenticator = keystone })
	logIn := func(role string) *browser {
		b := newBrowser(t, server.Handler())
		b.open("/ui/login", url.Values{"user": {role}, "password": {"password of " + role}, "project": {"storage"}, "domain": {"Default"}})
		return b
	}

	admin := logIn("admin")
	wantText(t, admin.open("/ui", nil), "1 maintenance", "cause=maintenance")
	wantText(t, admin.open("/ui/protection", nil), "--cause maintenance")
	list := admin.open("/ui/volumes?cause=maintenance", nil)
	wantText(t, followLink(admin, list, plainVolume), "is in maintenance", "openstack volume set --state available "+plainVolume)
	wantText(t, admin.open("/ui/volumes?all=true&search=volume-"+plainVolume, nil), ">"+plainVolume+"</a>")

	member := logIn("member")
	page := member.open("/ui/volumes/"+plainVolume, nil)
	wantText(t, page, "is in maintenance", "Ask an operator")
	if strings.Contains(string(page.Body), apitest.ClusterAA) {
		t.Errorf("an owner learns the cluster: %s", page.Body)
	}
	if form := member.open("/ui/volumes/"+plainVolume+"/retype", nil); form.Status != http.StatusOK {
		t.Errorf("an owner cannot open the form that retypes her volume: %d", form.Status)
	}
}

func TestAnInstanceIsFoundByItsHostAndItsDisks(t *testing.T) {
	t.Parallel()
	b := newShop(t).browserOf(t, "admin")
	wantText(t, b.open("/ui/instances?all=true&search=c1", nil), ">shop<", ">payroll<")
	page := b.open("/ui/instances?all=true&search=vol-ledger", nil)
	wantText(t, page, ">payroll<")
	if strings.Contains(string(page.Body), ">shop<") {
		t.Errorf("the search finds another instance: %s", page.Body)
	}
}

func TestALaterOutageLeavesAFinishedFailoverAlone(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	failOver(t, n, "f1", "site-b")
	n.Switched(t, "vol1@aa", "the site is on fire")
	page := newBrowser(t, apitest.NewServer(t, n).Handler()).open("/ui/failovers", nil)
	wantText(t, page, "switched to")
	if strings.Contains(string(page.Body), "not everything failed over") {
		t.Errorf("the history has changed: %s", page.Body)
	}
}
