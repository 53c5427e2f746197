package wire

// Codes in a heartbeat response.
const (
	BeatOK      = 10200
	BeatUnknown = 20404 // the client must register again
)

// AppendBeat appends a heartbeat response: whether the instance is known, the heartbeat interval,
// and whether the next heartbeat may omit the instance.
func AppendBeat(dst []byte, known bool, intervalMillis int64, light bool) []byte {
	code := int64(BeatOK)
	if !known {
		code = BeatUnknown
	}
	dst = appendIntField(dst, `{"clientBeatInterval":`, intervalMillis)
	dst = appendIntField(dst, `,"code":`, code)
	dst = appendBoolField(dst, `,"lightBeatEnabled":`, light)
	return append(dst, '}')
}

// AppendBeatUnknown142 appends Nacos 1.4.2's response to a heartbeat for an unknown instance.
func AppendBeatUnknown142(dst []byte, intervalMillis int64) []byte {
	dst = appendIntField(dst, `{"clientBeatInterval":`, intervalMillis)
	return append(appendIntField(dst, `,"code":`, BeatUnknown), '}')
}
