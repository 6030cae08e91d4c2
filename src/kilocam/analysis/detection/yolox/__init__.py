"""The detector YOLOX (Ge et al. 2021), at input sizes that follow the camera."""
