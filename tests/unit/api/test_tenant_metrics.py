"""A further tenant gets no figures of the installation."""

from kilocam.api.routes.probes import filter_metrics

OWN = '# TYPE kilocam_delivered counter\nkilocam_delivered{role="streams",stream="ours"} 3.0\n'
TOTAL = '# TYPE kilocam_cameras gauge\nkilocam_cameras{role="recorder"} 9.0\n'
OTHER = 'kilocam_delivered{role="streams",stream="theirs"} 4.0\n'


def test_a_further_tenant_gets_only_its_outputs():
    outputs = {"ours": "acme", "theirs": "default"}
    assert filter_metrics("acme", OWN + OTHER + TOTAL, outputs) == OWN
    assert filter_metrics("beta", OWN + OTHER + TOTAL, outputs) == ""
    assert TOTAL in filter_metrics("default", OWN + OTHER + TOTAL, outputs)
