package wire

import (
	"strconv"
	"time"

	"nactor/internal/naming"
)

// AppendInstance appends an instance as Nacos lists it, including the derived properties of its
// Instance class. healthy is the health to report, which is true for all instances of a protected
// service.
func AppendInstance(dst []byte, key naming.Key, in *naming.Instance, healthy bool) []byte {
	dst = append(dst, `{"instanceId":`...)
	dst = appendInstanceID(dst, key, in)
	dst = appendStringField(dst, `,"ip":`, in.IP)
	dst = appendIntField(dst, `,"port":`, int64(in.Port))
	dst = append(dst, `,"weight":`...)
	dst = AppendDouble(dst, in.Weight)
	dst = appendBoolField(dst, `,"healthy":`, healthy)
	dst = appendBoolField(dst, `,"enabled":`, in.Enabled)
	dst = appendBoolField(dst, `,"ephemeral":`, in.Ephemeral)
	dst = appendStringField(dst, `,"clusterName":`, in.Cluster)
	dst = append(dst, `,"serviceName":"`...)
	dst = appendGrouped(dst, key)
	dst = append(dst, `","metadata":`...)
	dst = AppendMetadata(dst, in.Metadata)
	interval := millis(in.Metadata, naming.MetaBeatInterval, naming.DefaultBeatInterval)
	unhealthy := millis(in.Metadata, naming.MetaBeatTimeout, naming.DefaultBeatTimeout)
	deleted := millis(in.Metadata, naming.MetaDeleteTimeout, naming.DefaultDeleteTimeout)
	if raised := min(unhealthy, deleted) <= interval; raised {
		unhealthy, deleted = naming.BeatTimeout(in.Metadata).Milliseconds(), naming.DeleteTimeout(in.Metadata).Milliseconds()
	}
	dst = appendIntField(dst, `,"instanceHeartBeatInterval":`, interval)
	dst = appendIntField(dst, `,"instanceHeartBeatTimeOut":`, unhealthy)
	dst = appendIntField(dst, `,"ipDeleteTimeout":`, deleted)
	if in.Metadata.Empty() {
		dst = append(dst, `,"instanceIdGenerator":"simple"`...)
	} else if g, ok := in.Metadata.Get(naming.MetaIDGenerator); ok {
		dst = appendStringField(dst, `,"instanceIdGenerator":`, g)
	}
	return append(dst, '}')
}

// appendInstanceID appends the instance's ID as a JSON string.
func appendInstanceID(dst []byte, key naming.Key, in *naming.Instance) []byte {
	dst = in.AppendID(append(dst, '"'), key, appendEscaped)
	return append(dst, '"')
}

// appendGrouped appends group@@service, escaped.
func appendGrouped(dst []byte, key naming.Key) []byte {
	dst = appendEscaped(dst, key.Group)
	dst = append(dst, '@', '@')
	return appendEscaped(dst, key.Name)
}

// millis reads a setting as Nacos's Instance class does: the metadata value if it is all
// digits, and def otherwise.
func millis(m naming.Metadata, key string, def time.Duration) int64 {
	if m.Empty() {
		return def.Milliseconds()
	}
	v, _ := m.Get(key)
	n, err := strconv.ParseUint(v, 10, 63)
	if err != nil {
		return def.Milliseconds()
	}
	return int64(n)
}

// AppendDetail appends the response to GET /instance. serviceField is the JSON field for the
// service name.
func AppendDetail(dst []byte, serviceField string, key naming.Key, in *naming.Instance) []byte {
	dst = append(AppendString(append(dst, '{'), serviceField), `:"`...)
	dst = appendGrouped(dst, key)
	dst = appendStringField(dst, `","ip":`, in.IP)
	dst = appendIntField(dst, `,"port":`, int64(in.Port))
	dst = appendStringField(dst, `,"clusterName":`, in.Cluster)
	dst = append(dst, `,"weight":`...)
	dst = AppendDouble(dst, in.Weight)
	dst = appendBoolField(dst, `,"healthy":`, in.Healthy)
	dst = append(dst, `,"instanceId":`...)
	dst = appendInstanceID(dst, key, in)
	dst = append(dst, `,"metadata":`...)
	dst = AppendMetadata(dst, in.Metadata)
	return append(dst, '}')
}

// AppendStatuses appends the response to GET /instance/statuses. v may be nil.
func AppendStatuses(dst []byte, v *naming.View) []byte {
	dst = append(dst, `{"ips":[`...)
	if v != nil {
		for i, in := range v.Instances {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, '"')
			dst = appendEscaped(dst, in.IP)
			dst = append(dst, ':')
			dst = strconv.AppendInt(dst, int64(in.Port), 10)
			dst = append(dst, '_')
			dst = strconv.AppendBool(dst, in.Healthy)
			dst = append(dst, '"')
		}
	}
	return append(dst, `]}`...)
}

// AppendUpdated appends the response to /instance/metadata/batch: the affected instances.
func AppendUpdated(dst []byte, updated []*naming.Instance) []byte {
	dst = append(dst, `{"updated":[`...)
	for i, in := range updated {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, '"')
		dst = appendEscaped(dst, in.IP)
		dst = append(dst, ':')
		dst = strconv.AppendInt(dst, int64(in.Port), 10)
		dst = append(dst, ":unknown:"...)
		dst = appendEscaped(dst, in.Cluster)
		if in.Ephemeral {
			dst = append(dst, `:ephemeral"`...)
		} else {
			dst = append(dst, `:persist"`...)
		}
	}
	return append(dst, `]}`...)
}
