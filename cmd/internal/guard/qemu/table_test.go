package qemu_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/qemu"
)

const (
	uuid      = "11111111-2222-3333-4444-555555555555"
	asGuest   = "qemu -name guest=db,debug-threads=on -uuid " + uuid
	emulator  = "/usr/bin/qemu-system-x86_64"
	flagsLive = 0x400040
)

// fakeProc is a folder with the layout of /proc. Linux refuses to send a signal through one of its folders.
type fakeProc struct {
	t    *testing.T
	root string
}

func newProc(t *testing.T) (fakeProc, *qemu.Table) {
	root := t.TempDir()
	return fakeProc{t, root}, qemu.NewTable(root)
}

func (p fakeProc) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p fakeProc) write(path, content string) {
	path = filepath.Join(p.root, path)
	p.must(os.MkdirAll(filepath.Dir(path), 0o700))
	p.must(os.WriteFile(path, []byte(content), 0o600))
}

// add makes process 7.
func (p fakeProc) add(program, arguments string) {
	p.write("7/cmdline", strings.ReplaceAll(arguments, " ", "\x00")+"\x00")
	p.must(os.Symlink(program, p.root+"/7/exe"))
	p.setThreads(flagsLive, "S")
}

// setThreads gives the states of the threads, with the main one first.
func (p fakeProc) setThreads(flags int, states ...string) {
	for i, state := range states {
		stat := fmt.Sprintf("%d (CPU 0) T (x)) %s 1 65 65 0 -1 %d 505 0\n", 7+i, state, flags)
		p.write(fmt.Sprintf("7/task/%d/stat", 7+i), stat)
		if i == 0 {
			p.write("7/stat", stat)
		}
	}
}

func (p fakeProc) scan(table *qemu.Table) []qemu.Process {
	p.t.Helper()
	found, err := table.Scan()
	p.must(err)
	return found
}

func TestG24_OnlyQEMUWithTheArgumentsOfAGuestIsAGuest(t *testing.T) {
	for _, tc := range []struct {
		program, arguments string
		want               bool
	}{
		{emulator, asGuest, true},
		{"/usr/libexec/qemu-kvm (deleted)", asGuest, true},
		{"/usr/bin/less", asGuest, false},
		{"/usr/bin/qemu-img", asGuest, false},
		{emulator, "qemu -S -machine none", false},
		{emulator, "qemu -name guest=db -uuid " + uuid + ";destroy", false},
		{emulator, "qemu -name mine -uuid " + uuid, false},
	} {
		proc, table := newProc(t)
		proc.add(tc.program, tc.arguments)
		if found := proc.scan(table); (len(found) == 1) != tc.want {
			t.Errorf("%s with %s: got %+v", tc.program, tc.arguments, found)
		}
	}
}

func TestTheCommandLineNamesTheVolumesOfTheStart(t *testing.T) {
	proc, table := newProc(t)
	proc.add(emulator, asGuest+` -smbios type=1,serial=of-the-machine -device virtio-serial-pci,id=serial0`+
		` -device {"driver":"virtio-blk-pci","bootindex":1,"serial":"new"} -device {"driver":"virtio-blk-pci","id":"local"}`+
		` -device scsi-hd,lun=0,serial=old,id=d -device {"driver":"scsi-block"}`)
	found := proc.scan(table)
	if want := []string{"new", "old", ""}; len(found) != 1 || found[0].Guest != uuid || !slices.Equal(found[0].Volumes, want) {
		t.Errorf("got %+v, want the volumes %q", found, want)
	}
}

func TestG24_AProcessIsStoppedOnlyIfEachThreadIs(t *testing.T) {
	const flagsExiting = flagsLive | 0x4
	for _, tc := range []struct {
		flags   int
		threads []string
		want    string
	}{
		{flagsLive, []string{"S", "S"}, "running"},
		{flagsLive, []string{"T", "D"}, "running"},
		{flagsLive, []string{"Z", "D"}, "running"},
		{flagsLive, []string{"T", "T"}, "stopped"},
		{flagsExiting, []string{"Z", "R"}, "stopped"},
		{flagsExiting, []string{"Z"}, "gone"},
	} {
		proc, table := newProc(t)
		proc.add(emulator, asGuest)
		proc.scan(table)
		proc.setThreads(tc.flags, tc.threads...)
		got := "gone"
		for _, p := range proc.scan(table) {
			got = map[bool]string{true: "stopped", false: "running"}[p.Stopped]
		}
		if got != tc.want {
			t.Errorf("%v with the flags %#x: got %s, want %s", tc.threads, tc.flags, got, tc.want)
		}
	}
}

func TestG24_ASignalNeverReachesTheNextOwnerOfAPID(t *testing.T) {
	proc, table := newProc(t)
	proc.add(emulator, asGuest)
	first := proc.scan(table)[0]
	proc.must(os.RemoveAll(proc.root + "/7"))
	proc.add(emulator, asGuest)
	second := proc.scan(table)[0]

	// Each attempt to send a signal fails here.
	errFirst := table.Signal(first, unix.SIGCONT)
	errSecond := table.Signal(second, unix.SIGCONT)
	if errFirst != nil || errSecond == nil {
		t.Errorf("got %v and %v, want an attempt only for the second process", errFirst, errSecond)
	}
}

func TestG24_TheCommandLineShowsDisksInNovasPool(t *testing.T) {
	const node = `-blockdev {"driver":"rbd","pool":"vms","image":"%s","server":[{"host":"192.0.2.1","port":"6789"}],"node-name":"libvirt-1-storage"}`
	for arguments, want := range map[string]bool{
		fmt.Sprintf(node, uuid+"_disk"):        true,
		fmt.Sprintf(node, uuid+"_disk.config"): true,
		fmt.Sprintf(node, "volume-"+uuid):      false,
		`-drive file=rbd:vms/` + uuid + `_disk:id=cinder:mon_host=192.0.2.1\:6789,format=raw`: true,
		`-blockdev {"driver":"file","filename":"/var/lib/nova/instances/` + uuid + `_disk"}`:  false,
	} {
		proc, table := newProc(t)
		proc.add(emulator, asGuest+" "+arguments)
		if got := proc.scan(table)[0].Volumes; slices.Contains(got, lease.NovaDisks) != want {
			t.Errorf("%s: got the volumes %q", arguments, got)
		}
	}
}
