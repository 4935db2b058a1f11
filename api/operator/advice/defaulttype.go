package advice

// DefaultType returns the step for a default volume type that is not replicated. An empty name gives no step.
func DefaultType(unreplicated string) []Step {
	if unreplicated == "" {
		return nil
	}
	return []Step{{
		Code: "unreplicated_default_type", Level: Warn,
		Summary: "new volumes are not replicated unless they name a type, because the default type is " + unreplicated,
		Task:    Task{Kind: TaskDefaultType},
	}}
}
