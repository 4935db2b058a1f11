package process

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// secretName matches the names of options that hold secrets.
var secretName = regexp.MustCompile(`(?i)pass|pwd|secret|token|private|credential|jwt|chapinfo|(api|auth|access)-?key|(^|_)(key|pw)$|^synology_device_id$`)

// Secrets returns the secrets in the options of a driver, in each of their spellings, with the
// names of their options. An option is secret if its name says so, or if further has the name.
func Secrets(options []byte, further []string) map[string]string {
	found := map[string]string{}
	var collect func(name string, v any)
	collect = func(name string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for key, value := range v {
				collect(key, value)
			}
		case []any:
			for _, value := range v {
				collect(name, value)
			}
		default:
			if text := secretText(v); text != "" && (IsSecret(name) || slices.Contains(further, name)) { //mutant:errors-with-secret-files
				maps.Copy(found, spellings(text, name))
			}
		}
	}

	var all any
	decoder := json.NewDecoder(bytes.NewReader(options))
	decoder.UseNumber()
	if decoder.Decode(&all) == nil {
		collect("", all)
	}
	return found
}

// spellings returns a secret as it is, and as programs escape it: in a URL, in double quotes,
// in Python's single quotes, and for a shell. Each maps to the name of its option.
func spellings(secret, option string) map[string]string {
	inURL, quoted, doubled := url.QueryEscape(secret), strconv.Quote(secret), strings.ReplaceAll(secret, `\`, `\\`)
	return map[string]string{
		secret: option, inURL: option, strings.ReplaceAll(inURL, "+", "%20"): option, quoted[1 : len(quoted)-1]: option,
		doubled: option, strings.ReplaceAll(doubled, "'", `\'`): option, strings.ReplaceAll(secret, "'", `'"'"'`): option,
	}
}

// IsSecret reports whether the name of an option says that it is secret. A UUID only tells which
// secret it is.
func IsSecret(option string) bool {
	return secretName.MatchString(option) && !strings.HasSuffix(option, "uuid")
}

// secretText returns the text of a value that is long enough to be hidden. Shorter values occur
// in other texts.
func secretText(v any) string {
	switch v := v.(type) {
	case json.Number: // a password without quotes in the configuration; a shorter one may be a port or a time
		if len(v) >= 6 {
			return v.String()
		}
	case string:
		if len(v) >= 4 {
			return v
		}
	}
	return ""
}

// censor replaces secrets in a driver's messages. Its errors enter the replicated state, where every operator can
// read them.
type censor struct{ *strings.Replacer }

// newCensor returns a censor for the secrets in the options.
func newCensor(options []byte, further []string) censor {
	longestFirst := func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }
	var pairs []string
	for _, secret := range slices.SortedFunc(maps.Keys(Secrets(options, further)), longestFirst) { // one may contain another
		pairs = append(pairs, secret, "***")
	}
	return censor{strings.NewReplacer(pairs...)}
}

// err returns an error without secrets. The causes stay the same.
func (c censor) err(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	clean := c.Replace(text)
	if clean == text {
		return err
	}
	return &failure{message: clean, causes: []error{err}}
}

// response removes the secrets from the texts for people in a response. The other fields
// belong to the driver, or to the server that connects to a volume.
func (c censor) response(response any) {
	if answer, ok := response.(interface{ GetFailure() *driverpb.Failure }); ok {
		c.failure(answer.GetFailure())
	}

	switch r := response.(type) {
	case *driverpb.FailoverResponse:
		c.results(r)
	case *driverpb.StatsResponse:
		c.stats(r)
	case *driverpb.SitesResponse:
		for _, site := range r.GetSites() {
			site.Error = c.Replace(site.GetError())
		}
	case *driverpb.BeginDrillResponse:
		for _, one := range r.GetCopies() {
			one.Location, one.Problem = c.Replace(one.GetLocation()), c.Replace(one.GetProblem())
		}
	case *driverpb.VerifyResponse:
		r.Problem = c.Replace(r.GetProblem())
	case *driverpb.CheckPointResponse:
		r.Problem = c.Replace(r.GetProblem())
	case *driverpb.ResyncResponse:
		r.Note = c.Replace(r.GetNote())
	case *driverpb.ManageableVolumesResponse:
		for _, v := range r.GetVolumes() {
			v.Unsafe = c.Replace(v.GetUnsafe())
		}
	}
}

func (c censor) stats(r *driverpb.StatsResponse) {
	r.NoPoints = c.Replace(r.GetNoPoints())
	c.failure(r.GetProblem())
	for _, offer := range r.GetOffers() {
		offer.Values = each(offer.GetValues(), c.Replace)
	}
	for _, t := range slices.Concat(r.GetTargets(), r.GetGroups()) {
		t.Error = c.Replace(t.GetError())
	}
	for _, replica := range r.GetReplicas() {
		replica.Error = c.Replace(replica.GetError())
	}
	for _, fault := range r.GetSetupFaults() {
		fault.Message = c.Replace(fault.GetMessage())
		fault.Remedy = c.Replace(fault.GetRemedy())
	}
}

func (c censor) results(r *driverpb.FailoverResponse) {
	for _, v := range r.GetVolumes() {
		v.Error = c.Replace(v.GetError())
		if status := v.GetUpdate().GetReplicationExtendedStatus(); status != "" {
			v.Update.ReplicationExtendedStatus = new(c.Replace(status))
		}
	}
}

func (c censor) failure(f *driverpb.Failure) {
	if f != nil {
		f.Message = c.Replace(f.GetMessage())
	}
}
