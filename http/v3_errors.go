package http

import (
	"github.com/valyala/fasthttp"

	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
)

// The errors that Nacos 3.3 reports otherwise than the older APIs. They only replace errors: a
// request that Nacos 3.3 rejects, but that means something to this server, is executed.

func (r *request) isV3() bool { return r.api.version == 3 }

// onV3 returns the error v3 on the v3 API, and older on the others.
func (r *request) onV3(v3, older error) error {
	if r.isV3() {
		return v3
	}
	return older
}

// errMissing returns an error with the code of a missing parameter.
func errMissing(format string, args ...any) error {
	return codedError{codeMissingParameter, errdefs.Invalid(format, args...)}
}

// blankIsMissing rejects blank values of parameters that can never be blank. The v3 API reports them
// as missing. The older APIs report them later, as invalid.
func (r *request) blankIsMissing(params ...string) {
	if !r.isV3() {
		return
	}
	for _, param := range params {
		if len(r.optional(param)) == 0 {
			r.setErr(r.missing(param, nil))
		}
	}
}

// unreadableBody returns the error for a body that is not the expected JSON. The v3 API reports it as
// a missing parameter.
func (r *request) unreadableBody(expected string) error {
	err := errdefs.Invalid("the body must %s", expected)
	return r.onV3(withCode(codeMissingParameter, err), err)
}

// forbid responds with 403. On the v3 API, the response has the code and the data of Nacos 3.3, and
// also Spring's fields, which Nacos 3.0 sends.
func (r *request) forbid(reason string) {
	if !r.isV3() {
		r.springError(fasthttp.StatusForbidden, reason)
		return
	}
	r.enveloped = false
	r.Response.ResetBody()
	r.SetStatusCode(fasthttp.StatusForbidden)
	b := wire.AppendString(append(r.begin(), `{"code":`+itoa(codeAccessDenied)+`,"message":`...), reason)
	b = wire.AppendString(append(b, `,"data":`...), reason)
	r.json(append(r.appendSpringFields(b), '}'))
}

// appendSpringFields adds Spring's fields to an error in the envelope.
func (r *request) appendSpringFields(b []byte) []byte {
	b = r.appendSpringStatus(append(b, ','))
	return wire.AppendString(append(b, `,"path":`...), errdefs.Excerpt(string(r.URI().PathOriginal())))
}

// setSwitchV3 reports an invalid value as a server error, as Nacos 3 does on purpose.
func (r *request) setSwitchV3() error {
	err := r.setSwitch()
	if r.err != nil || errdefs.KindOf(err) != errdefs.KindInvalid {
		return err
	}
	r.blankIsMissing("entry", "value")
	if r.err != nil {
		return r.err
	}
	return &errdefs.Error{Kind: errdefs.KindInternal, Message: err.Error()}
}
