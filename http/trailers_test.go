package http

import (
	"testing"

	"github.com/valyala/fasthttp"
)

func TestTrailersAreRejected(t *testing.T) {
	r := start(t)
	publish := func(header, trailer string) string {
		return "POST /nacos/v1/cs/configs?dataId=d&group=g HTTP/1.1\r\nHost: node\r\nTransfer-Encoding: chunked\r\n" +
			"Content-Type: application/x-www-form-urlencoded\r\n" + header + "\r\n9\r\ncontent=a\r\n0\r\n" + trailer + "\r\n"
	}
	const field = "betaIps: 127.0.0.1\r\n"
	r.expectStatus(t, "an announced trailer", fasthttp.StatusBadRequest, publish("Trailer: betaIps\r\n", field))
	r.expectStatus(t, "an unannounced trailer", fasthttp.StatusBadRequest, publish("", field))
	r.expectStatus(t, "a header", fasthttp.StatusOK, publish(field, ""))
}
