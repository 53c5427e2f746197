package server

import (
	"strings"
	"testing"

	"nactor/internal/settings"
)

func TestBannerNamesOnlyAChosenNacosVersion(t *testing.T) {
	for asVersion, want := range map[string]string{
		settings.NacosVersion: "Nactor 1.2.3, for Nacos 1.x, 2.x and 3.x clients\n",
		"1.4.2":               "Nactor 1.2.3, acting as Nacos 1.4.2\n",
	} {
		var banner strings.Builder
		printBanner(&banner, &settings.Config{AsVersion: asVersion}, "1.2.3", 8848, 1)
		if !strings.Contains(banner.String(), want) {
			t.Errorf("the banner lacks %q:%s", want, &banner)
		}
	}
}
