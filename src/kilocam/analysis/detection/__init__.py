"""Motion detection, object detection, tracking and colours for one window.

Start at `pipeline.py`. Motion detection works on *cells*, the pixels of a small grey copy of each
picture. Boxes are (x, y, width, height) in fractions of the picture. A *thing* is an object that
can be parked, such as a vehicle. An *unknown thing* travels like an object, but no model can name
it.
"""
