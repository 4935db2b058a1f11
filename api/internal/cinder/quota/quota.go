package quota

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// resources returns the names of the quotas that the caller may see. Each visible volume
// type adds three.
func resources(x *kit.Exchange) []string {
	all := []string{fsm.ResourceVolumes, fsm.ResourcePerVolume, fsm.ResourceSnapshots, fsm.ResourceGigabytes, fsm.ResourceBackups, fsm.ResourceBackupGigabytes, fsm.ResourceGroups}
	for _, t := range kit.AllTypes(x.State) {
		if _, seen := x.VolumeType(t.ID); !seen {
			continue
		}
		for _, noun := range []string{"volumes_", "gigabytes_", "snapshots_"} {
			all = append(all, noun+t.Name)
		}
	}
	return all
}

// showLimits answers GET limits with the project's limits and usage.
func showLimits(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	project := x.Project
	if x.Admin && x.Version >= withLimitsOfProject {
		project = cmp.Or(x.Query.Get("project_id"), x.Query.Get("tenant_id"), project)
	}

	absolute := map[string]int64{}
	for name, resource := range map[string]string{
		"maxTotalVolumes": fsm.ResourceVolumes, "maxTotalSnapshots": fsm.ResourceSnapshots, "maxTotalVolumeGigabytes": fsm.ResourceGigabytes,
		"maxTotalBackups": fsm.ResourceBackups, "maxTotalBackupGigabytes": fsm.ResourceBackupGigabytes,
	} {
		absolute[name] = x.State.Limit(project, resource)
	}

	if x.Shows(kit.UsedLimits) {
		u, b := x.State.Usage(project), x.State.BackupUsage(project)
		absolute["totalVolumesUsed"], absolute["totalSnapshotsUsed"], absolute["totalGigabytesUsed"] = u.Volumes, u.Snapshots, u.Gigabytes
		absolute["totalBackupsUsed"], absolute["totalBackupGigabytesUsed"] = b.Backups, b.Gigabytes
	}
	return x.JSON(http.StatusOK, map[string]any{"limits": map[string]any{"rate": []any{}, "absolute": absolute}})
}

// showQuota answers GET os-quota-sets/{project}.
func showQuota(x *kit.Exchange) error {
	usage := false
	if x.Query.Has("usage") {
		var err error
		if usage, err = web.ParseBool("usage", x.Query.Get("usage")); err != nil {
			return err
		}
	}
	project, err := quotaProject(x)
	if err != nil {
		return err
	}
	if !usage {
		return answerLimits(x, "quota_set", project, project)
	}
	return answerQuota(x, "quota_set", project, func(resource string) any {
		return map[string]any{"limit": x.State.Limit(project, resource), "in_use": usedOf(x.State, project, resource), "reserved": 0}
	})
}

// quotaProject returns the project in the path. A policy must allow access to any but
// the caller's own, and a rule of oslo.policy to that too.
func quotaProject(x *kit.Exchange) (string, error) {
	project := x.Param("project")
	if x.Sees(project) {
		return project, x.Also("volume_extension:quotas:show", x.ActsOn)
	}
	return project, x.Allowed("volume_extension:quotas:show")
}

// quotaDefaults answers GET os-quota-sets/{project}/defaults with the limits that apply
// unless a project has its own.
func quotaDefaults(x *kit.Exchange) error {
	project, err := quotaProject(x)
	if err != nil {
		return err
	}
	return answerLimits(x, "quota_set", fsm.DefaultQuota, project)
}

// showQuotaClass answers GET os-quota-class-sets/{class}. Like Cinder, it returns the
// default limits for every class.
func showQuotaClass(x *kit.Exchange) error {
	return answerLimits(x, "quota_class_set", fsm.DefaultQuota, x.Param("class"))
}

// answerLimits answers with the limits of a project. It adds id to the answer unless id
// is empty.
func answerLimits(x *kit.Exchange, noun, project, id string) error {
	return answerQuota(x, noun, id, func(resource string) any { return x.State.Limit(project, resource) })
}

// answerQuota answers with the value that of returns for each resource.
func answerQuota(x *kit.Exchange, noun, id string, of func(resource string) any) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	set := map[string]any{}
	for _, resource := range resources(x) {
		set[resource] = of(resource)
	}
	if id != "" {
		set["id"] = id
	}
	return x.JSON(http.StatusOK, map[string]any{noun: set})
}

// usedOf returns how much of a resource a project uses.
func usedOf(state *fsm.State, project, resource string) int64 {
	switch resource {
	case fsm.ResourceBackups:
		return state.BackupUsage(project).Backups
	case fsm.ResourceBackupGigabytes:
		return state.BackupUsage(project).Gigabytes
	}

	// A quota for one volume type has a name such as volumes_ssd.
	noun, volumeType, ofType := strings.Cut(resource, "_")
	used := state.Usage(project)
	if ofType {
		used = state.UsageOfType(project, volumeType)
	}

	switch noun {
	case fsm.ResourceVolumes:
		return used.Volumes
	case fsm.ResourceSnapshots:
		return used.Snapshots
	case fsm.ResourceGigabytes:
		return used.Gigabytes
	case fsm.ResourceGroups:
		return used.Groups
	}
	return 0
}

// updateQuota answers PUT os-quota-sets/{project}.
func updateQuota(x *kit.Exchange) error {
	body, err := x.Valid("quota_update")
	if err != nil {
		return err
	}
	project := x.Param("project")
	return setQuota(x, project, "quota_set", body.Sub("quota_set"))
}

// updateQuotaClass answers PUT os-quota-class-sets/default, which sets the limits that
// apply unless a project has its own. It rejects other classes: Cinder stores them but
// never applies them.
func updateQuotaClass(x *kit.Exchange) error {
	body, err := x.Valid("quota_class_update")
	if err != nil {
		return err
	}
	if class := x.Param("class"); class != "default" {
		return web.FieldFault("quota_class", class, fmt.Sprintf("%sQuota class %s would have no effect: only default has.", kit.PrefixInvalid, web.Cut(class)), "default")
	}
	return setQuota(x, fsm.DefaultQuota, "quota_class_set", body.Sub("quota_class_set"))
}

// setQuota commits the limits of a project, or the defaults for all projects.
func setQuota(x *kit.Exchange, project, noun string, asked web.Object) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	limits, err := limitsAsked(x, project, noun, asked)
	if err != nil {
		return err
	}
	if len(limits) > 0 {
		if err := x.Commit(project, fsm.SetQuota{ProjectID: project, Limits: limits}); err != nil {
			return fmt.Errorf("quota of %s: %w", project, err)
		}
	}
	return answerLimits(x, noun, project, "")
}

// limitsAsked parses limits. It rejects unknown resources and, like Cinder, a limit
// below current usage if the project already had a limit for that resource.
func limitsAsked(x *kit.Exchange, project, noun string, asked web.Object) ([]fsm.Limit, error) {
	known := resources(x)
	q, _ := x.State.Quota(project)
	var bad []string
	var all []fsm.Limit
	for _, resource := range slices.Sorted(maps.Keys(asked)) { // sorted, so that the same request always gets the same error
		raw := asked[resource]
		switch {
		case resource == "tenant_id" || resource == "id":
			continue
		case !slices.Contains(known, resource):
			bad = append(bad, web.Cut(resource))
			continue
		}

		most, err := limitAsked(resource, raw)
		if err != nil {
			return nil, err
		}
		used := usedOf(x.State, project, resource)
		if _, set := q.Limit(resource); set && most >= 0 && most < used {
			return nil, web.FieldFault(resource, web.PyStr(raw), fmt.Sprintf("Quota %s limit must be equal or greater than existing resources."+
				" Current usage is %d and the requested limit is %d.", resource, used, most))
		}
		all = append(all, fsm.Limit{Resource: resource, Max: most})
	}

	if bad != nil {
		return nil, web.FieldFault(noun, strings.Join(bad, ", "),
			fmt.Sprintf("%sBad key(s) in %s: %s", kit.PrefixInvalid, strings.ReplaceAll(noun, "_", " "), strings.Join(bad, ", ")), known...)
	}
	return all, nil
}

// limitAsked parses one limit. Its errors repeat the words of oslo's validate_integer.
func limitAsked(resource string, raw json.RawMessage) (int64, error) {
	most, err := strconv.ParseInt(strings.TrimSpace(web.PyStr(raw)), 10, 64)
	switch {
	case err != nil:
		return 0, web.FieldFault(resource, web.PyStr(raw), resource+" must be an integer")
	case most < -1:
		return 0, web.FieldFault(resource, web.PyStr(raw), resource+" must be >= -1")
	case most > kit.MaxSize:
		return 0, web.FieldFault(resource, web.PyStr(raw), fmt.Sprintf("%s must be <= %d", resource, int64(kit.MaxSize)))
	}
	return most, nil
}

// deleteQuota answers DELETE os-quota-sets/{project}.
func deleteQuota(x *kit.Exchange) error {
	project := x.Param("project")
	if err := x.Commit(project, fsm.SetQuota{ProjectID: project}); err != nil {
		return fmt.Errorf("quota of %s: %w", project, err)
	}
	x.Empty(http.StatusOK, web.TypeJSON)
	return nil
}
