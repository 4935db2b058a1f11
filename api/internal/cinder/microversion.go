package cinder

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// microversion is the minor version of Cinder's API; the major version is always 3.
type microversion int

// Microversions of Cinder's API: the newest that this package serves, and those that
// change its behaviour.
const (
	maxMicroversion microversion = 70

	withClusters          microversion = 7
	withGroups            microversion = 13
	withManageable        microversion = 8
	withManageCluster     microversion = 16
	withManageableCluster microversion = 17
	withReplication       microversion = 26
	withAttachments       microversion = 27
	withPoolFilters       microversion = 28
	withSnapshotMetadata  microversion = 22
	withSnapshotNameSort  microversion = 30
	withForcedDelete      microversion = 23
	withMetadataTag       microversion = 15
	withLogLevels         microversion = 32
	withLikeFilters       microversion = 34
	withAttachComplete    microversion = 44
	withAttachMode        microversion = 54
	withSummary           microversion = 12
	withSummaryMetadata   microversion = 36
	withExtendInUse       microversion = 42
	withCount             microversion = 45
	withImageFilter       microversion = 4
	withMessages          microversion = 3
	withMessagePages      microversion = 5
	withTimeFilters       microversion = 60
	withProviderID        microversion = 21
	withServiceUUID       microversion = 48
	withBackendState      microversion = 49
	withStrictBodies      microversion = 53
	withClusterName       microversion = 61
	withVolumeTypeID      microversion = 63
	withConsumesQuota     microversion = 65
	withoutForcedSnapshot microversion = 66
	withLimitsOfProject   microversion = 39
	withSnapshotUser      microversion = 41
	withSnapshotGroup     microversion = 14
	withGroupFilter       microversion = 10
	withGroupTypes        microversion = 11
	withGroupSnapshots    microversion = 14
	withGroupReset        microversion = 20
	withGroupVolumes      microversion = 25
	withGroupReplication  microversion = 38
	withGroupProject      microversion = 58
)

const headerVersion = "OpenStack-API-Version"

// negotiate sets the microversion that the client requests.
func (x *exchange) negotiate() error {
	headers, asked := x.Request.Header[http.CanonicalHeaderKey(headerVersion)]
	if !asked {
		x.setVersion(0)
		return nil
	}
	version := ""
	for part := range strings.SplitSeq(headers[0], ",") {
		if !strings.Contains(part, "volume") { // Cinder also accepts volumev3
			continue
		}
		if words := strings.Fields(part); len(words) == 2 {
			version = words[1]
		}
		break
	}
	switch version {
	case "":
		return web.NewFault(http.StatusBadRequest, web.MsgMalformed)
	case "latest":
		x.setVersion(maxMicroversion)
		return nil
	}
	major, minor, ok := parseVersion(version)
	if !ok {
		return web.NewFault(http.StatusBadRequest, "API Version String %s is of invalid format. Must be of format MajorNum.MinorNum.", version)
	}
	if major < 3 || major > 3 || minor > int(maxMicroversion) {
		if major >= 3 {
			x.Header().Set(headerVersion, "volume "+version)
			x.Header().Set("Vary", headerVersion)
		}
		return web.NewFault(http.StatusNotAcceptable, "Version %s is not supported by the API. Minimum is 3.0 and maximum is 3.%d.", version, maxMicroversion)
	}
	x.setVersion(microversion(minor))
	return nil
}

func (x *exchange) setVersion(v microversion) {
	x.version = v
	x.Header().Set(headerVersion, "volume 3."+strconv.Itoa(int(v)))
	x.Header().Set("Vary", headerVersion)
}

// parseVersion accepts the same versions as Cinder: two numbers without leading zeros,
// the first at least 1.
func parseVersion(text string) (major, minor int, ok bool) {
	a, b, ok := strings.Cut(text, ".")
	if !ok || a == "" || a[0] == '0' || len(b) > 1 && b[0] == '0' || strings.Trim(a+b, "0123456789") != "" {
		return 0, 0, false
	}
	major, errMajor := strconv.Atoi(a)
	minor, errMinor := strconv.Atoi(b)
	return major, minor, errMajor == nil && errMinor == nil
}
