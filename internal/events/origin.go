package events

import "context"

// OriginContext is a context that carries an [Origin]. Do not embed it in a pooled value:
// derived contexts may outlive the request.
type OriginContext struct {
	context.Context
	Origin Origin
}

type originKey struct{}

// Value implements context.Context.
func (c *OriginContext) Value(key any) any {
	if key == (originKey{}) {
		return &c.Origin
	}
	return c.Context.Value(key)
}

// WithOrigin returns a context whose changes to services and configs are attributed to o.
func WithOrigin(ctx context.Context, o Origin) context.Context { return &OriginContext{ctx, o} }

// WithCause is [WithOrigin] with another cause for the same caller.
func WithCause(ctx context.Context, cause Cause) context.Context {
	o := OriginOf(ctx)
	o.Cause = cause
	return WithOrigin(ctx, o)
}

// OriginOf returns the origin that a context carries, or zero.
func OriginOf(ctx context.Context) Origin {
	if o, ok := ctx.Value(originKey{}).(*Origin); ok {
		return *o
	}
	return Origin{}
}
