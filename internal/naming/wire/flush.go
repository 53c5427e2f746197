package wire

// Flush is called after each item of a list that may be long. It may take what was appended so far,
// and returns the buffer to go on with. A nil Flush takes nothing.
type Flush func(dst []byte) []byte

// Render appends a response. It appends the same bytes each time.
type Render func(dst []byte, flush Flush) []byte

// AppendArray appends list as a JSON array.
func AppendArray[T any](dst []byte, flush Flush, list []T, appendItem func([]byte, T) []byte) []byte {
	dst = append(dst, '[')
	for i, item := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, item)
		if flush != nil {
			dst = flush(dst)
		}
	}
	return append(dst, ']')
}
