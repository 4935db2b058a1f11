package api

import "slices"

// Uses are what can be asked of a route: its method, its pattern, and for routes
// with actions each of them and where it stands.
type Use struct {
	Method, Path, Action string
	InBody               bool
	Public               bool
}

// Uses lists what the router serves, from the tables that it is made of.
func (s *Server) Uses() (all []Use) {
	for _, rt := range s.routes {
		u := Use{Method: rt.Method, Path: rt.Path, Public: rt.Public}
		for action := range rt.InPath {
			u.Action = action
			all = append(all, u)
		}
		for action := range rt.InBody {
			u.Action, u.InBody = action, true
			all = append(all, u)
		}
		if u.Action == "" || rt.List != nil {
			u.Action, u.InBody = "", false
			all = append(all, u)
		}
	}
	slices.SortFunc(all, func(a, b Use) int {
		return slices.Compare([]string{a.Path, a.Method, a.Action}, []string{b.Path, b.Method, b.Action})
	})
	return all
}
