package ui_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	shopID       = apitest.PointInstance
	shopPage     = "/ui/instances/" + shopID
	foreignID    = "00000000-0000-4000-8000-0000000000f0"
	instanceList = "/ui/instances"
)

// watchedNova counts the lists of all servers, and can be taken down.
type watchedNova struct {
	*novatest.Nova

	isDown atomic.Bool
	lists  atomic.Int64
}

func (n *watchedNova) Hosts(ctx context.Context) ([]instances.Host, error) {
	if n.isDown.Load() {
		return nil, errors.New("connection refused")
	}
	return n.Nova.Hosts(ctx)
}

func (n *watchedNova) Server(ctx context.Context, id string) (instances.Server, error) {
	if n.isDown.Load() {
		return instances.Server{}, errors.New("connection refused")
	}
	return n.Nova.Server(ctx, id)
}

func (n *watchedNova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	n.lists.Add(1)
	return n.Nova.Servers(ctx, since)
}

// shopCloud is one with the instance shop, whose volumes have a recovery point, and an instance of another project.
type shopCloud struct {
	*apitest.Node

	nova   *watchedNova
	server *api.Server
	plan   instances.Plan // of the periodic check
}

func newShop(t *testing.T) *shopCloud {
	t.Helper()
	n := apitest.NewNode(t)
	n.Offer(t)
	n.Report(t, apitest.ClusterAA, fsm.Abilities{
		Points: true, Drill: true, Disks: true, Blocks: true,
		Stores: []fsm.BackupStore{{Name: "vault", Service: "cinder.backup.drivers.posix.PosixBackupDriver", Site: "site-b"}},
	})
	s := &shopCloud{Node: n, nova: &watchedNova{Nova: novaFor(t, n)}}
	for id, project := range map[string]string{"data": apitest.Project, "root": apitest.Project, "ledger": "other"} {
		n.Do(t, replicatedVolume(id, "vol-"+id, project))
		n.Locate(t)
	}
	err := errors.Join(
		s.nova.Add(instances.Server{ID: shopID, Name: "shop", Project: apitest.Project, Host: "c1", State: instances.Active, Volumes: []string{"data", "root"}}),
		s.nova.Add(instances.Server{ID: foreignID, Name: "payroll", Project: "other", Host: "c1", State: instances.Active, Volumes: []string{"ledger"}, TPM: true}),
	)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	n.TakePoint(t, "p1", time.Now())
	s.server = apitest.NewServer(t, n, bothTargetsReplicate, func(c *api.Config) {
		c.Authenticator = apitest.EveryRole()
		c.Compute = s.nova
		c.LastServerPlan = func(*fsm.Cluster, string) instances.Plan { return s.plan }
	})
	return s
}

func (s *shopCloud) browserOf(t *testing.T, role string) *browser {
	t.Helper()
	b := newBrowser(t, s.server.Handler())
	b.open("/ui/login", url.Values{"token": {role}})
	return b
}

// novaFor returns a Nova with two hosts, which attaches the volumes of a node.
func novaFor(tb testing.TB, n *apitest.Node) *novatest.Nova {
	tb.Helper()
	commit := func(cmd fsm.Command) error {
		n.Do(tb, cmd)
		return nil
	}
	return novatest.New(commit, "c1", "c2")
}

func replicatedVolume(id, name, project string) fsm.Command {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: name, ProjectID: project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}}
}

func bothTargetsReplicate(c *api.Config) {
	c.Replication = func(string) []api.Replication {
		return []api.Replication{
			{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true},
			{BackendID: "site-c", At: time.Now(), Reachable: true, Healthy: true},
		}
	}
}

// followLink opens the first link whose text begins so.
func followLink(b *browser, on apitest.Answer, text string) apitest.Answer {
	b.t.Helper()
	found := regexp.MustCompile(`href="([^"]*)"[^>]*>` + text).FindSubmatch(on.Body)
	if found == nil {
		b.t.Fatalf("no link %q in %s", text, on.Body)
	}
	return b.open(string(found[1]), nil)
}

// sectionOf returns one section of a page.
func sectionOf(page apitest.Answer, id string) apitest.Answer {
	_, page.Body, _ = bytes.Cut(page.Body, []byte(`aria-labelledby="`+id+`">`))
	page.Body, _, _ = bytes.Cut(page.Body, []byte("</section>"))
	return page
}

func TestAnInstanceAndItsVolumesLeadToEachOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.Do(t, fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "b1", VolumeID: "data", ProjectID: apitest.Project, Name: "before the upgrade"}, Force: true})
		s.End(t, fsm.EndOperation{Error: "the store is full"})
		b := s.browserOf(t, auth.RoleOperator)

		list := followLink(b, b.open("/ui", nil), "Instances<")
		wantText(t, list, "1 instance is not protected.", `Instances <span class="total">2<`, ">payroll<", ">other<")
		instance := followLink(b, list, "shop<")
		wantText(t, instance, "Instance shop is protected.")
		wantText(t, sectionOf(instance, "disks"), "vol-data", "vol-root", "on host c1")
		wantText(t, sectionOf(instance, "replicas"), "vol-data: site-b", "vol-data: site-c", "vol-root: site-b", "vol-root: site-c")
		wantText(t, sectionOf(instance, "copies"), "p1", "of vol-data, vol-root", "b1", "before the upgrade")
		wantText(t, sectionOf(instance, "drills"), "No recent drill")

		volume := followLink(b, instance, "vol-data<")
		wantText(t, sectionOf(volume, "attachments"), `href="`+shopPage+`">shop<`, "on host c1")
		wantText(t, sectionOf(volume, "replicas"), "site-b", "site-c")
		wantText(t, sectionOf(volume, "copies"), "p1", `pill bad">backup<`)

		wantText(t, followLink(b, list, "payroll<"), "Instance payroll is not protected.", "TPM")
		wantText(t, b.open("/ui/protection", nil), `href="/ui/instances/`+foreignID+`">payroll<`)
		wantText(t, b.open(clusterPage+"/servers?mode=forced", nil), `href="`+shopPage+`">shop<`)
		apitest.WantStatus(t, b.open(instanceList+"/typo", nil), http.StatusNotFound)
	})
}

func TestADiskOfNovaIsOnThePageOfItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.RecordDisks(t, fsm.DiskOwner{ID: shopID, Name: "shop", Project: apitest.Project, Host: "c1", Stage: fsm.DisksCopying}, "_disk")
		b := s.browserOf(t, auth.RoleOperator)
		if to := b.open("/ui/volumes/"+shopID+"_disk", nil).Header.Get("Location"); to != shopPage {
			t.Errorf("the disk leads to %q", to)
		}
		page := b.open(shopPage, nil)
		wantText(t, page, "Instance shop is not protected.")
		wantText(t, sectionOf(page, "disks"), "shop_disk", "a disk that Nova keeps itself", "the first copy of the disks has not ended")
		wantText(t, b.open(clusterPage, nil), "4 volumes and disks")
		apitest.WantStatus(t, s.browserOf(t, auth.RoleMember).open("/ui/volumes/"+shopID+"_disk", nil), http.StatusNotFound)
	})
}

func TestAFailedDrillShowsAsFailedUntilItsOwnSitePasses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		b := s.browserOf(t, auth.RoleOperator)
		drill := func(id, site, problem string) {
			time.Sleep(time.Minute)
			s.Do(t, fsm.RequestDrill{ID: id, Cluster: apitest.ClusterAA, Target: site, Options: fsm.DrillOptions{Sample: 1}})
			s.TestDrill(t, fsm.DrilledVolume{ID: "data", Name: "vol-data", Follows: true, Copied: true, Problem: problem})
			s.Do(t, fsm.EndStep{Task: s.ClaimStep(t)})
		}

		drill("d1", "site-b", "")
		for _, path := range []string{"/ui/drills/d1", "/ui/drills/d1/report.md", "/ui/drills", clusterPage} {
			wantText(t, b.open(path, nil), "1 of 3 volumes")
		}

		drill("d2", "site-b", "its copy differs")
		drill("d3", "site-c", "")
		volume := b.open("/ui/volumes/data", nil)
		wantText(t, volume, `<li class="bad"><div><span class="name">Last drill</span> <b>failed</b>`)
		wantText(t, sectionOf(b.open(shopPage, nil), "drills"), `pill bad">failed`, "its copy differs", `href="/ui/drills/d2"`)
		drills := followLink(b, volume, "Drills<")
		wantText(t, drills, "A drill of "+apitest.ClusterAA+" at site-b has failed.")
		wantText(t, b.open("/ui/drills/d2", nil), "after testing 1 of 3 volumes", `href="/ui/volumes/data">vol-data<`)

		drill("d4", "site-b", "")
		wantText(t, b.open("/ui/volumes/data", nil), `<li class="good"><div><span class="name">Last drill</span> <b>passed</b>`)

		// A report keeps the coverage of its own day.
		s.Do(t, replicatedVolume("later", "later", apitest.Project))
		s.Locate(t)
		wantText(t, b.open("/ui/drills/d1/report.md", nil), "1 of 3 volumes")
	})
}

func TestThePageOfALargeDrillShowsFailuresAndFoldsTheRest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.Do(t, fsm.RequestDrill{ID: "d", Cluster: apitest.ClusterAA, Target: "site-b"})
		var found []fsm.DrilledVolume
		for i := range 60 {
			found = append(found, fsm.DrilledVolume{ID: fmt.Sprintf("v%02d", i), Copied: true})
		}
		found[59].Problem = "its copy differs"
		s.TestDrill(t, found...)

		page := s.browserOf(t, auth.RoleOperator).open("/ui/drills/d", nil)
		wantText(t, sectionOf(page, "volumes"), "Show 59", "v00")
		page.Body = regexp.MustCompile(`<details.*?</details>`).ReplaceAll(page.Body, nil)
		wantText(t, sectionOf(page, "failed"), "v59", "its copy differs")
		wantNoText(t, page, "v00")
	})
}

func TestAPartThatCannotBeReadSaysSoAndTheRestShows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		reader := s.browserOf(t, auth.RoleReader)
		for _, path := range []string{shopPage, "/ui/volumes/data"} {
			page := reader.open(path, nil)
			wantText(t, sectionOf(page, "copies"), "your role lacks the policy lockstep:points:get")
			wantNoText(t, sectionOf(page, "copies"), "There is no")
			wantText(t, sectionOf(page, "replicas"), "site-c")
		}
		wantNoText(t, reader.open(instanceList, nil), "payroll")
		apitest.WantStatus(t, reader.open(instanceList+"/"+foreignID, nil), http.StatusNotFound)
		apitest.WantStatus(t, reader.open("/ui/volumes/ledger", nil), http.StatusNotFound)

		owner := s.browserOf(t, auth.RoleMember).open("/ui/volumes/data?cluster=typo", nil)
		wantText(t, owner, "lockstep:attachments:get", "site-c")
		wantNoText(t, owner, "host c1")
		wantNoText(t, owner, apitest.ClusterAA)

		s.nova.isDown.Store(true)
		b := s.browserOf(t, auth.RoleOperator)
		for _, path := range []string{shopPage, instanceList} {
			wantText(t, b.open(path, nil), `class="say warn"`, "It is unknown whether", "connection refused", "c1")
		}
		wantText(t, sectionOf(b.open(shopPage, nil), "disks"), "vol-data", "replicates to site-b")
		wantText(t, sectionOf(b.open("/ui/volumes/data", nil), "attachments"), "connection refused", shopPage, "host c1")
		wantText(t, b.open(instanceList+"/typo", nil), "connection refused")
	})
}

func TestInALargeCloudThePageOfAnInstanceListsNoOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.Do(t, unlimitedQuota())
		for i := range 1000 {
			s.Do(t, replicatedVolume(fmt.Sprint("filler-", i), "", "other"))
		}
		b := s.browserOf(t, auth.RoleOperator)
		wantText(t, b.open(shopPage, nil), "It is unknown whether instance shop", "periodic check", "lockstep protection --all --search "+shopID)

		s.plan = instances.Plan{AsOf: time.Now().Add(-7 * time.Minute), Servers: []instances.Verdict{{ID: shopID, Outlook: instances.Follows}}}
		wantText(t, b.open(shopPage, nil), "Instance shop is protected.", "was checked 7m ago")
		wantText(t, b.open("/ui/volumes/data", nil), ">shop<")
		if lists := s.nova.lists.Load(); lists != 0 {
			t.Errorf("the pages have listed all servers %d times", lists)
		}
		wantText(t, b.open(instanceList, nil), "It is unknown whether 1 instance is protected.", "1 instance is protected.")

		s.nova.isDown.Store(true)
		wantText(t, b.open(shopPage, nil), `class="say warn"`, "connection refused")
	})
}

func unlimitedQuota() fsm.Command {
	return fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: "volumes", Max: -1}, {Resource: "gigabytes", Max: -1}}}
}

func TestATableHasATotalAndKeepsItsFilter(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, unlimitedQuota())
	for i := range 120 {
		id := fmt.Sprintf("db%04d00-0000-4000-8000-0000000000db", i)
		name := fmt.Sprintf("web-%03d", i)
		if i == 7 {
			name = "Main-DB"
		}
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: name, ProjectID: "shop", Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
	}
	n.Work(t)
	for i := range 120 {
		id := fmt.Sprintf("db%04d00-0000-4000-8000-0000000000db", i)
		n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: id}})
	}
	b := newBrowser(t, apitest.NewServer(t, n, bothTargetsReplicate).Handler())

	for search, want := range map[string]int{"db": 1, "db001": 0, "DB0012": 1, "0000-4000": 0, "web-01": 10} {
		if got := bytes.Count(b.open("/ui/volumes?search="+search, nil).Body, []byte(`<th scope="row">`)); got != want {
			t.Errorf("a search for %q finds %d volumes, want %d", search, got, want)
		}
	}
	for _, table := range []string{"/ui/volumes", instanceList} {
		first := b.open(table+"?cause=unreplicated", nil)
		wantText(t, first, `<span class="total">120<`, "1 to 50 of 120", `name="cause" value="unreplicated"`, ">shop<")
		wantNoText(t, first, "Previous page")
		last := followLink(b, followLink(b, first, "Next page"), "Next page")
		wantText(t, last, "101 to 120 of 120", `name="cause" value="unreplicated"`)
		wantNoText(t, last, "Next page")
		wantText(t, followLink(b, last, "Previous page"), "51 to 100 of 120")
		wantText(t, followLink(b, b.open(table+"?marker=500", nil), "Previous page"), "71 to 120 of 120")
	}
	wantText(t, b.open(instanceList+"?sort=size", nil), "must be one of risk, name")
}
