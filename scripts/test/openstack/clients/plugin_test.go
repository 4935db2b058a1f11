//go:build clients

package clients_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// The regions of the catalog. Each has another form of the block storage endpoint.
const (
	directRegion  = "direct"  // block-storage, without a project
	proxiedRegion = "proxied" // volumev3, behind a prefix, with a project, and only at the internal interface
	foreignRegion = "foreign" // not Lockstep
)

const (
	webServer = "c7d2e9b1-3f6a-4e08-8b41-2a9c5d7e0f33"
	newServer = "e41a6c58-92d7-4b3f-a0c6-7f15b8d2e944"
)

const pluginConfig = `deployment: east
bootstrap_expect: 3
auth: {mode: keystone, keystone: {auth_url: "%[1]s/v3", password_file: %[2]s/password}}
openstack: {nova: "%[1]s/v2.1", placement: "%[1]s/placement", check_catalog: false}
backends:
  - name: files
    cluster: prod@files
    driver: file
    compute_hosts: {default: [host-a], site-b: [host-b]}
    options:
      sites: {default: %[2]s/default, site-b: %[2]s/site-b}
      exports: {default: "127.0.0.1:%[2]s/default", site-b: "127.0.0.1:%[2]s/site-b"}
`

// owner is a member of a project. She has her login, and the installed wheel of the plugin.
type owner struct {
	*devcluster.Deployment
	noauth // for gophercloud, which she does not use

	cloud   *fakeCloud
	volumes *client.Client // with her token
	admin   *client.Client
	known   *memory
}

// TestPlugin types every command of the plugin for openstack. With -v, it prints the screens that docs/tenants.md shows.
//
// For the client of Debian 13, build it with go test -c, and run it here through scripts/testenv/debian-run trixie-stack.
func TestPlugin(t *testing.T) {
	if *withKeystone {
		t.Skip("it has a Keystone of its own")
	}
	o := newOwner(t)
	root := o.createVolume("root", "replicated")
	data := o.createVolume("data", "replicated")
	o.boot(server, "db", root, data)
	o.boot(webServer, "web", o.createVolume("web", "replicated"), o.createVolume("cache", "plain"))
	o.cloud.change(func() { o.cloud.servers[newServer] = &fakeServer{name: "new", isNew: true} })
	o.Await("db is protected", func() error {
		report, err := o.admin.InstanceReport(t.Context(), server)
		if err == nil && report.Verdict != client.Protected {
			err = fmt.Errorf("it is %s: %+v", report.Verdict, report.Causes)
		}
		return err
	})

	// She sees the protection.
	o.types(openstack("3", "server protection list").count(3).fits().
		has(row{"Name": "db", "Verdict": "protected"}).
		has(row{"Name": "web", "Verdict": "unprotected", "Data Age": ""}).
		has(row{"Name": "new", "Verdict": "unknown"}))
	o.types(openstack("3", "server protection show db").fits().says("root: 1 GiB, protected"))
	o.types(openstack("3", "server protection show web --max-width 80").fits().says("Remedy: "))
	o.typesIn(proxiedRegion, openstack("3", "server protection show web -f json").shows(row{"id": webServer, "data_age": "null"}).says(`"remedy"`))
	o.typesIn(foreignRegion, openstack("3", "server protection show "+server).fails(1, "is not Lockstep"))
	o.types(openstack("3", "server protection show nope").fails(1, `no server named "nope"`))

	// She saves both disks with the script of the manual, which also thaws after an error.
	o.write("old", root, data)
	o.savesFrozen(step{client: "sh"}.silent().says(`Saved 2 disks as "before-upgrade"`))
	o.savesFrozen(step{client: "sh"}.ends(1))
	o.write("new", root, data)
	o.types(openstack("3", "server recovery point create web --name half").fails(1, "pass --allow-partial"))
	o.types(openstack("3", "server recovery point create web --name half --allow-partial").silent().says("half"))

	// She restores the stopped server, which is unlocked when the command ends.
	o.types(openstack("3", "server recovery point restore db before-upgrade").fails(1, "openstack server stop"))
	o.holds("new", root, data)
	o.cloud.change(func() { o.cloud.servers[server].isStopped = true })
	o.typesIn(proxiedRegion, openstack("3", "server recovery point restore db before-upgrade --wait").silent().says("The disks have returned"))
	o.holds("old", root, data)
	o.cloud.change(func() {
		if reason := o.cloud.servers[server].lockReason; reason != "" {
			t.Errorf("the server is still locked: %s", reason)
		}
	})

	// She copies the kept writes, and one disk of a point that she selects by a time.
	points := o.rowsOf(openstack("3", "server recovery point list db").
		has(row{"Point": "before-upgrade", "Kind": "saved point"}).
		has(row{"Kind": "kept writes"}))
	kept := points[slices.IndexFunc(points, func(r row) bool { return r["Kind"] == "kept writes" })]["Point"]
	for _, copied := range o.rowsOf(openstack("3", "server recovery point copy db "+kept+" --wait").count(2).fits()) {
		o.holds("new", copied["ID"])
	}
	byTime := fmt.Sprintf("server recovery point copy db '%s' --volume data --allow-gap --wait -f json", o.awaitPointAfter(kept).Format(time.DateTime))
	copied := o.rowsOf(openstack("3", byTime).count(1))[0]["ID"]
	o.holds("old", copied)

	// She undoes the restore, and deletes both points. The ID of a volume stands for its server.
	o.types(openstack("3", "server recovery point restore db "+kept+" --allow-gap --allow-partial --wait").silent())
	o.holds("new", root, data)
	o.types(openstack("3", "server recovery point delete db before-upgrade").silent())
	o.types(openstack("3", "server recovery point delete "+data+" "+kept).silent())
	for _, left := range o.rowsOf(openstack("3", "server recovery point list "+server+" -c Point -c Command")) {
		if left["Point"] == "before-upgrade" || left["Point"] == kept {
			t.Errorf("%v is still listed", left)
		}
	}

	o.undeletes()
}

// undeletes brings back two volumes of one name.
func (o *owner) undeletes() {
	first := o.createVolume("logs", "replicated")
	second := o.createVolume("logs", "replicated")
	o.write("first", first)
	o.write("second", second)
	for _, id := range []string{first, second} {
		o.Must(o.volumes.DeleteVolume(o.Context(), id))
		o.AwaitOutput(o.Nodes[0], 0, id, "volume", "deleted", "list", "-o", "json")
	}

	o.types(openstack("3", "volume deleted list").count(2).fits().has(row{"ID": first, "Name": "logs"}))
	o.types(openstack("3", "volume undelete logs").fails(1, `2 deleted volumes are named "logs"`))
	o.types(openstack("3", "volume undelete "+first).silent())
	o.typesIn(proxiedRegion, openstack("3", "volume undelete logs").silent())
	o.awaitAvailable(first)
	o.awaitAvailable(second)
	o.holds("first", first)
	o.holds("second", second)
}

func newOwner(t *testing.T) *owner {
	t.Helper()
	d := &devcluster.Deployment{
		TB: t, Program: *binary, Dir: devcluster.TestDir(t), Env: []string{"LOCKSTEP_TOKEN=" + serviceUser},
		Pace: devcluster.Pace{Every: time.Second / 2, For: devcluster.Patience},
	}
	o := &owner{Deployment: d, cloud: newFakeCloud(t), known: newMemory()}
	o.install()

	d.Write("password", "secret")
	for range 3 {
		d.Configure(d.Add(""), fmt.Sprintf(pluginConfig, o.cloud.url, d.Dir))
	}
	d.Start(d.Nodes...)
	d.AwaitOutput(d.Nodes[0], 0, "", "volume", "type", "create", "replicated", "--replicated")
	d.AwaitOutput(d.Nodes[0], 0, `"ready": true`, "status", "-o", "json")
	o.volumes = d.Client(client.Options{Token: member}, d.Nodes...)
	o.admin = d.Client(client.Options{Token: serviceUser}, d.Nodes...)
	plain := client.VolumeTypeRequest{Name: "plain", ExtraSpecs: map[string]string{client.SpecReplicated: "<is> False"}}
	_, err := o.admin.CreateVolumeType(t.Context(), plain)
	d.Must(err)

	o.cloud.publish("block-storage", directRegion, "public", "http://"+d.Nodes[0].API+"/v3")
	o.cloud.publish("compute", directRegion, "public", o.cloud.url+"/v2.1")
	o.cloud.publish("volumev3", proxiedRegion, "public", o.cloud.url+"/volume/v3")
	o.cloud.publish("volumev3", proxiedRegion, "internal", startNginx(d, d.Nodes[1])+"/v3/"+project)
	o.cloud.publish("compute", proxiedRegion, "internal", o.cloud.url+"/v2.1")
	o.cloud.publish("block-storage", foreignRegion, "public", o.cloud.url+"/volume/v3")
	return o
}

// install builds the wheel, and installs it outside the checkout.
func (o *owner) install() {
	for _, args := range [][]string{
		{"../../../packages/build-plugin", "1.0", o.Dir},
		{
			"/usr/bin/python3", "-m", "pip", "install", "--isolated", "--no-index", "--no-deps", "--target", o.Path("python"),
			o.Path("lockstep_openstack-1.0-py3-none-any.whl"),
		},
	} {
		if said, err := exec.CommandContext(o.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			o.Fatalf("%s: %v\n%s", args[0], err, said)
		}
	}
}

// environment implements access. The name of the node is a region.
func (o *owner) environment(_ step, region devcluster.Node) []string {
	env := []string{
		"PATH=" + o.Path("programs") + string(filepath.ListSeparator) + os.Getenv("PATH"), "PYTHONPATH=" + o.Path("python"),
		"OS_AUTH_TYPE=v3password", "OS_AUTH_URL=" + o.cloud.url + "/v3", "OS_REGION_NAME=" + region.Name,
		"OS_USERNAME=" + member, "OS_PASSWORD=secret", "OS_USER_DOMAIN_NAME=" + domain, "OS_PROJECT_ID=" + project,
	}
	if region.Name == proxiedRegion {
		env = append(env, "OS_INTERFACE=internal")
	}
	return env
}

func (o *owner) types(s step) output {
	o.Helper()
	return o.typesIn(directRegion, s)
}

// typesIn runs a step, and ends the test unless the result is as expected.
func (o *owner) typesIn(region string, s step) output {
	o.Helper()
	te := teller{access: o, cluster: &devcluster.Cluster{Dir: o.Dir}, known: o.known}
	out := te.ask(o.Context(), s, devcluster.Node{Name: region})
	o.Logf("$ %s %s\n%s%s", s.client, s.command, out.stderr, out.stdout)
	o.Must(s.judge(out, o.known))
	return out
}

func (o *owner) rowsOf(s step) []row {
	o.Helper()
	rows, err := o.types(s).rows()
	o.Must(err)
	return rows
}

// awaitPointAfter returns the time of a scheduled point that has the data of a restore, given its kept writes.
func (o *owner) awaitPointAfter(kept string) (at time.Time) {
	o.Helper()
	o.Await("the restored disks have a point", func() error {
		list, err := o.admin.Copies(o.Context(), server)
		var restoredAt time.Time
		for _, c := range list.Copies {
			if strings.HasPrefix(c.ID, kept) {
				restoredAt = c.At
			} else if c.Kind == client.CopyPoint && c.At.After(at) {
				at = c.At
			}
		}
		if err == nil && !at.After(restoredAt) {
			err = fmt.Errorf("the newest is from %s", at)
		}
		return err
	})
	return at.UTC()
}

// fits expects that standard output needs no more than 80 columns.
func (s step) fits() step {
	return s.and(func(o output, _ *memory) error {
		if wide := regexp.MustCompile(`.{81,}`).FindString(o.stdout); wide != "" {
			return fmt.Errorf("a line has more than 80 columns: %s", wide)
		}
		return nil
	})
}

// savesFrozen runs the script of the manual as a step, and expects that it freezes and thaws the guest.
func (o *owner) savesFrozen(s step) {
	o.Helper()
	manual, err := os.ReadFile("../../../../docs/tenants.md")
	o.Must(err)
	o.Write("save-db", regexp.MustCompile("#!/bin/sh[^`]*").FindString(string(manual)))
	o.Write("guest", "")
	o.Must(os.MkdirAll(o.Path("programs"), 0o700))
	o.Must(os.WriteFile(o.Path("programs", "ssh"), []byte("#!/bin/sh\necho \"$4\" >>\"$HOME/guest\"\n"), 0o700))

	s.command = o.Path("save-db") + " before-upgrade"
	o.types(s)
	asked, err := os.ReadFile(o.Path("guest"))
	o.Must(err)
	if string(asked) != "--freeze\n--unfreeze\n" {
		o.Errorf("fsfreeze has got %q", asked)
	}
}

func (o *owner) createVolume(name, volumeType string) string {
	o.Helper()
	v, err := o.volumes.CreateVolume(o.Context(), client.VolumeRequest{Name: name, Size: 1, VolumeType: volumeType})
	o.Must(err)
	o.awaitAvailable(v.ID)
	return v.ID
}

func (o *owner) awaitAvailable(id string) {
	o.Helper()
	o.Await("the volume is available", func() error {
		v, err := o.volumes.Volume(o.Context(), id)
		if err == nil && v.Status != "available" {
			err = fmt.Errorf("%s is %s", id, v.Status)
		}
		return err
	})
}

// boot attaches volumes to a new server, as Nova does.
func (o *owner) boot(id, name string, volumes ...string) {
	o.Helper()
	cinderAPI := &gophercloud.ServiceClient{ProviderClient: &gophercloud.ProviderClient{TokenID: member}, Type: "block-storage", Microversion: "3.54"}
	url := "http://" + o.Nodes[0].API + "/v3/attachments"
	post := func(url string, body object, into any) {
		options := &gophercloud.RequestOpts{OkCodes: []int{http.StatusOK, http.StatusNoContent}, MoreHeaders: map[string]string{"X-Service-Token": serviceUser}}
		_, err := cinderAPI.Post(o.Context(), url, body, into, options) //nolint:bodyclose // gophercloud closes it
		o.Must(err)
	}

	booted := &fakeServer{name: name, volumes: volumes, attachments: map[string]string{}}
	for i, volume := range volumes {
		var created struct{ Attachment struct{ ID string } }
		connector := object{"host": primaryHost, "mountpoint": fmt.Sprintf("/dev/vd%c", 'a'+i)}
		post(url, object{"attachment": object{"volume_uuid": volume, "instance_uuid": id, "connector": connector}}, &created)
		post(url+"/"+created.Attachment.ID+"/action", object{"os-complete": nil}, nil)
		booted.attachments[volume] = created.Attachment.ID
	}
	o.cloud.change(func() { o.cloud.servers[id] = booted })
}

func (o *owner) open(volume string) *os.File {
	o.Helper()
	file, err := os.OpenFile(o.Path("default", "volumes", "volume-"+volume), os.O_RDWR, 0)
	o.Must(err)
	return file
}

// write puts a text at the start of volumes, as their guest would.
func (o *owner) write(text string, volumes ...string) {
	o.Helper()
	for _, id := range volumes {
		file := o.open(id)
		_, err := file.WriteString(text)
		o.Must(err)
		o.Must(file.Close())
	}
}

// holds expects that the first block of volumes has a text, and nothing else.
func (o *owner) holds(want string, volumes ...string) {
	o.Helper()
	for _, id := range volumes {
		file := o.open(id)
		block, err := io.ReadAll(io.LimitReader(file, 4096))
		o.Must(err)
		o.Must(file.Close())
		if got := strings.TrimRight(string(block), "\x00"); got != want {
			o.Errorf("the volume %s holds %q, want %q", id, got, want)
		}
	}
}
