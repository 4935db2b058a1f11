package file_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// mounts has lines in the kernel's format.
const mounts = `22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
24 22 0:22 / /proc rw,nosuid,nodev,noexec,relatime - proc proc rw
36 22 0:45 / /mnt/safe rw,relatime shared:20 - nfs4 10.0.0.2:/a rw,vers=4.2,rsize=1048576,wsize=1048576,namlen=255,hard,proto=tcp,timeo=600,retrans=2,sec=sys,clientaddr=10.0.0.3,local_lock=none,addr=10.0.0.2
37 22 0:46 / /mnt/nolock rw,relatime shared:21 master:2 - nfs [2a00::105]:/b rw,vers=3,rsize=262144,wsize=262144,namlen=255,hard,nolock,proto=tcp6,timeo=600,retrans=2,sec=sys,mountaddr=2a00::105,mountvers=3,mountport=1234,mountproto=tcp6,local_lock=all,addr=2a00::105
38 22 0:47 / /mnt/with\040space rw,relatime - nfs 10.0.0.2:/c rw,vers=3,rsize=262144,wsize=262144,namlen=255,soft,proto=tcp,timeo=600,retrans=2,sec=sys,mountaddr=10.0.0.2,mountvers=3,mountport=1234,mountproto=tcp,local_lock=flock,addr=10.0.0.2
39 37 254:1 / /mnt/nolock/disk rw,relatime shared:22 - ext4 /dev/vdb rw,dioread_nolock
40 22 0:48 / /mnt/posix rw,relatime shared:23 - nfs 10.0.0.2:/d rw,vers=3,rsize=262144,wsize=262144,namlen=255,soft,proto=tcp,timeo=600,retrans=2,sec=sys,mountaddr=10.0.0.2,mountvers=3,mountport=1234,mountproto=tcp,local_lock=posix,addr=10.0.0.2
41 22 0:49 / /mnt/covered rw,relatime shared:24 - ext4 /dev/vdc rw
42 41 0:50 / /mnt/covered rw,relatime shared:25 - nfs4 10.0.0.2:/e rw,vers=4.2,rsize=1048576,wsize=1048576,namlen=255,hard,nocto,proto=tcp,timeo=600,retrans=2,sec=sys,clientaddr=10.0.0.3,local_lock=none,addr=10.0.0.2
`

// A site is rejected on a mount that hides the nodes' locks or changes from each other.
// The error names the site, its path, the option, and the allowed options.
func TestSitesOnUnsafeNFSMountsAreRefused(t *testing.T) {
	t.Parallel()
	for path, option := range map[string]string{
		"/srv/site":             "",
		"/mnt/safe/site":        "",
		"/mnt/nolock":           "nolock",
		"/mnt/nolock/site":      "nolock",
		"/mnt/nolocked":         "",
		"/mnt/nolock/disk/site": "",
		"/mnt/with space/site":  "local_lock=flock",
		"/mnt/posix/site":       "",
		"/mnt/covered/site":     "nocto",
	} {
		cfg := file.Config{Sites: map[string]string{primary: "/a", secondary: path}}
		err := file.CheckMounts(cfg, mounts)
		if want := fmt.Sprintf("site %s: the NFS mount of %s has the option %s, ", secondary, path, option); option != "" {
			if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), "local_lock=none") {
				t.Errorf("got %v, want an error that begins with %q and names the allowed options", err, want)
			}
		} else if err != nil {
			t.Error(err)
		}
	}
}
