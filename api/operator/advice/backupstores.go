package advice

// BackupStores returns what the backup stores that some member cannot use need from an operator.
func BackupStores(unavailable []string) (steps []Step) {
	for _, store := range unavailable {
		steps = append(steps, Step{
			Level:   Warn,
			Problem: "backup store " + store + " is unavailable",
			Action:  "see where, and why",
			Command: "lockstep volume backup store list",
		})
	}
	return steps
}
