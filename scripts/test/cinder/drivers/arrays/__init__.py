"""Models of vendors' arrays, for their unmodified drivers.

They are written from what the drivers send and expect. None was compared with a real array.
"""
