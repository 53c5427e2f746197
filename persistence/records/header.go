package records

import (
	"bytes"

	"github.com/valyala/fastjson"

	"nactor/persistence/file"
)

// header is the line of JSON that precedes a config's content. Every publish reads some headers, so
// they are decoded without reflection.
type header interface {
	// fieldPtr returns a pointer to the field with a JSON name, or nil if this release does not
	// know it.
	fieldPtr(field []byte) any
}

func (r *configRecord) fieldPtr(field []byte) any {
	switch string(field) {
	case "id":
		return &r.ID
	case "md5":
		return &r.MD5
	case "type":
		return &r.Type
	case "appName":
		return &r.AppName
	case "tags":
		return &r.Tags
	case "ips":
		return &r.IPs
	case "created":
		return &r.Created
	case "modified":
		return &r.Modified
	case "user":
		return &r.User
	case "ip":
		return &r.IP
	case "desc":
		return &r.Desc
	case "use":
		return &r.Use
	case "effect":
		return &r.Effect
	case "schema":
		return &r.Schema
	case "encryptedDataKey":
		return &r.EncryptedDataKey
	}
	return nil
}

func (r *historyRecord) fieldPtr(field []byte) any {
	switch string(field) {
	case "configId":
		return &r.ConfigID
	case "op":
		return &r.Op
	case "md5":
		return &r.MD5
	case "type":
		return &r.Type
	case "appName":
		return &r.AppName
	case "modified":
		return &r.Modified
	case "user":
		return &r.User
	case "ip":
		return &r.IP
	case "encryptedDataKey":
		return &r.EncryptedDataKey
	}
	return nil
}

var parsers fastjson.ParserPool

// readHeader decodes the fields that this release knows into h, and reports whether it knew them
// all.
func readHeader(line []byte, h header) (allKnown bool, err error) {
	p := parsers.Get()
	defer parsers.Put(p)
	v, err := p.ParseBytes(line)
	if err != nil {
		return false, err
	}
	fields, err := v.Object()
	if err != nil {
		return false, err
	}
	allKnown = true
	fields.Visit(func(name []byte, v *fastjson.Value) {
		switch field := h.fieldPtr(name).(type) {
		case *string:
			*field = string(v.GetStringBytes())
		case *int64:
			*field = v.GetInt64()
		case *[]string:
			for _, item := range v.GetArray() {
				*field = append(*field, string(item.GetStringBytes()))
			}
		default:
			allKnown = false
		}
	})
	return allKnown, nil
}

// splitContent decodes a record's header into h and returns the content, which is valid only during
// the transaction.
func splitContent(key, value []byte, h header) (content []byte, err error) {
	payload, err := file.Unseal(file.BucketSettings, key, value)
	if err != nil {
		return nil, err
	}
	line, content, ok := bytes.Cut(payload, []byte("\n"))
	if !ok {
		return nil, file.Damaged("record %s/%q has no content", file.BucketSettings, key)
	}
	if _, err := readHeader(line, h); err != nil {
		return nil, file.Damaged("record %s/%q: %w", file.BucketSettings, key, err)
	}
	return content, nil
}
