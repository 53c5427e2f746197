package distro

// For the fuzz test, which imports package mirror and so cannot be in this one.
var (
	Recording     = recording
	EncodeStrings = encodeStrings
	ParseResponse = parseResponse
)
