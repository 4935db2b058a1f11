package kit

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Microversion is the minor version of Cinder's API; the major version is always 3.
type Microversion int

// MaxMicroversion is the newest that is served.
const MaxMicroversion Microversion = 71

// Microversions that change shared code or several resources. The others are with their resource.
const (
	WithGroups        Microversion = 13
	WithMetadataTag   Microversion = 15
	withOpenFilters   Microversion = 31
	withLikeFilters   Microversion = 34
	withCount         Microversion = 45
	withTimeFilters   Microversion = 60
	WithKeyID         Microversion = 64
	WithConsumesQuota Microversion = 65
)

// HeaderVersion carries the microversion of a request and of its answer.
const HeaderVersion = "OpenStack-API-Version"

// Negotiate sets the microversion that the client requests.
func (x *Exchange) Negotiate() error {
	headers, asked := x.Request.Header[http.CanonicalHeaderKey(HeaderVersion)]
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
		x.setVersion(MaxMicroversion)
		return nil
	}

	major, minor, ok := parseVersion(version)
	if !ok {
		return web.NewFault(http.StatusBadRequest, "API Version String %s is of invalid format. Must be of format MajorNum.MinorNum.", version)
	}
	if major < 3 || major > 3 || minor > int(MaxMicroversion) {
		if major >= 3 {
			x.Header().Set(HeaderVersion, "volume "+version)
			x.Header().Set("Vary", HeaderVersion)
		}
		return web.NewFault(http.StatusNotAcceptable, "Version %s is not supported by the API. Minimum is 3.0 and maximum is 3.%d.", version, MaxMicroversion)
	}

	x.setVersion(Microversion(minor))
	return nil
}

func (x *Exchange) setVersion(v Microversion) {
	x.Version = v
	x.Header().Set(HeaderVersion, "volume 3."+strconv.Itoa(int(v)))
	x.Header().Set("Vary", HeaderVersion)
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
