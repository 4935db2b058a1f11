package ui

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// maxListedDrills is the number of drills that a list has, most of them folded.
const maxListedDrills = 100

// drills is the content of the pages that list drills.
type drills struct {
	Sites          section
	Newest, Folded []client.Run
	More           bool // there are older ones
}

// showAllDrills shows the drills of every cluster.
func showAllDrills(x *web.Exchange, l *look) (sheet, error) {
	s, err := drillsSheet(x, l, "", l.clusters)
	s.Title = "Drills"
	return s, err
}

// showDrills shows the drills of one cluster.
func showDrills(x *web.Exchange, l *look, cl client.Cluster) (sheet, error) {
	s, err := drillsSheet(x, l, cl.Name, []client.Cluster{cl})
	s.Title = "Drills of " + cl.Name
	return s, err
}

// drillsSheet lists the drills of one cluster, or with "" of all.
func drillsSheet(x *web.Exchange, l *look, only string, clusters []client.Cluster) (sheet, error) {
	var page drills
	var past []client.Run
	for r, err := range l.api.Drills(x.Context(), only) {
		if err != nil {
			return sheet{}, faultOf(err)
		}
		if len(past) == maxListedDrills {
			page.More = true
			break
		}
		past = append(past, r)
	}
	open := min(len(past), openRows)
	page.Newest = past[:open]
	page.Folded = past[open:]

	sites := advice.DrilledSites(clusters)
	var rows []item
	for _, site := range sites {
		row := item{Say: site.Sentence, Name: site.Cluster + " at " + site.SiteName(site.Site), Link: clusterPath(site.Cluster)}
		if site.Drill != "" {
			row.Link = drillPath(site.Drill)
		}
		rows = append(rows, row)
	}
	page.Sites = section{ID: "targets", Title: "Targets"}.filled(rows, openRows)

	s := sheet{Here: root + "/drills", Say: l.headline(advice.Drills(sites)), Body: page}
	if len(sites) > 0 {
		s.offer(l.taskButton(advice.Task{Kind: advice.TaskDrill, Cluster: sites[0].Cluster, Site: sites[0].Site}))
	}
	return s, nil
}
