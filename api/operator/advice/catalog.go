package advice

import (
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

const catalogGuide = "see docs/openstack.md#catalog-check"

// VolumeEndpoints says for each volume endpoint in Keystone's catalog whether it leads to this
// deployment, or in one sentence why none was checked. More has the cause and the remedy. The result
// is empty if no live node checks the catalog.
func (q Quorum) VolumeEndpoints() []Sentence {
	endpoints := mergeEndpointReports(q.peers)
	if len(endpoints) == 0 {
		return q.uncheckedCatalog()
	}

	// Nodes often cannot reach the public endpoint. That alone needs no operator.
	unknownLevel := Warn
	if q.status.Move != "" || slices.ContainsFunc(endpoints, isAnswered) {
		unknownLevel = Unknown
	}
	var sentences []Sentence
	for _, endpoint := range endpoints {
		switch endpoint.Result {
		case client.EndpointOwn:
			sentences = append(sentences, Sentence{Level: Good, Text: "the volume endpoint " + endpoint.URL + " is this deployment"})
		case client.EndpointForeign:
			sentences = append(sentences, q.foreignEndpoint(endpoint.URL))
		default:
			sentences = append(sentences, Sentence{
				Level: unknownLevel,
				Text:  "the volume endpoint " + endpoint.URL + " could not be checked",
				More:  endpoint.Error + ": check the load balancer and openstack.ca: " + catalogGuide,
			})
		}
	}
	return sentences
}

func isAnswered(e client.VolumeEndpoint) bool {
	return e.Result == client.EndpointOwn || e.Result == client.EndpointForeign
}

func (q Quorum) foreignEndpoint(url string) Sentence {
	s := Sentence{Text: "the volume endpoint " + url + " is not this deployment"}
	if q.status.Move != "" {
		s.Text += ", as expected during a migration"
		return s
	}
	s.Level = Bad
	s.More = "stop Cinder if it runs, and point the load balancer or the catalog at the nodes: " + catalogGuide
	return s
}

// uncheckedCatalog says why no node has a result for any endpoint.
func (q Quorum) uncheckedCatalog() []Sentence {
	var sentences []Sentence
	for _, p := range q.peers {
		if !checksCatalog(p) {
			continue
		}
		if p.Upkeep.Catalog.Error == "" {
			sentences = []Sentence{{Text: "the volume endpoints have not been checked yet"}}
			continue
		}
		failed := Sentence{Level: Warn, Text: "the volume endpoints could not be checked", More: p.Upkeep.Catalog.Error}
		if p.Upkeep.Access.KeystoneError != "" || p.Upkeep.Access.AccountError != "" {
			failed.Level = Unknown // Access has the step
		}
		return []Sentence{failed}
	}
	return sentences
}

func checksCatalog(p client.Peer) bool { return p.Alive && p.Upkeep != nil && p.Upkeep.Catalog != nil }

// mergeEndpointReports returns one result for each URL. A foreign answer outweighs all others, because
// each site may have its own load balancer, and one load balancer may send only some requests to Cinder.
func mergeEndpointReports(peers []client.Peer) []client.VolumeEndpoint {
	weights := map[string]int{client.EndpointOwn: 1, client.EndpointForeign: 2}
	byURL := map[string]client.VolumeEndpoint{}
	for _, p := range peers {
		if !checksCatalog(p) {
			continue
		}
		for _, endpoint := range p.Upkeep.Catalog.Endpoints {
			if weights[endpoint.Result] >= weights[byURL[endpoint.URL].Result] {
				byURL[endpoint.URL] = endpoint
			}
		}
	}
	var merged []client.VolumeEndpoint
	for _, url := range slices.Sorted(maps.Keys(byURL)) {
		merged = append(merged, byURL[url])
	}
	return merged
}

// volumeEndpointNeeds ranks a foreign endpoint as an outage, because Nova and users do not reach their volumes.
func (q Quorum) volumeEndpointNeeds() (needs []need) {
	for _, s := range q.VolumeEndpoints() {
		if s.Level == Bad {
			needs = append(needs, rankOutage.each(Step{Code: "foreign_endpoint", Level: Bad, Summary: s.Text, Action: s.More})...)
		}
		if s.Level == Warn {
			needs = append(needs, rankUpkeep.each(Step{Code: "unchecked_endpoint", Level: Warn, Summary: s.Text, Detail: s.More})...)
		}
	}
	return needs
}
