package host

// Directory returns the store that keeps its records in a folder.
func Directory(path string) Store { return directory(path) }

var (
	ParseGuests   = parseGuests
	SurvivesClose = survivesClose
)

// SaveRevocations does what a running guard does every second.
func (c *Client) SaveRevocations() error { return c.revocations.save() }
