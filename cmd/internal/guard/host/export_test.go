package host

// Directory returns the store that keeps its records in a folder.
func Directory(path string) Store { return directory(path) }

var (
	ParseGuests   = parseGuests
	SurvivesClose = survivesClose
)
